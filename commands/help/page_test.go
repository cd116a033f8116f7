package help

import (
	"strings"
	"testing"
)

func TestOnlyATableOfDefaultsSaysByDefault(t *testing.T) {
	const page = "| argument | type | default | |\n|---|---|---|---|\n| `absent` | bool | `false` | Removes it. |\n\n" +
		"| dialect | known by | comments | |\n|---|---|---|---|\n| `php` | its name | `;` | Has constants. |\n"
	shown := LayOutPage(page, 80)
	for _, want := range []string{"`absent`: bool; by default `false`\n", "`php`: its name; `;`\n"} {
		if !strings.Contains(shown, want) {
			t.Errorf("the page lacks %q:\n%s", want, shown)
		}
	}
}

func TestTheLinesOfAShortItemAreJoinedByOneSpace(t *testing.T) {
	if shown := LayOutPage("- Rollouts:\n  Flags\n", 80); shown != "- Rollouts: Flags\n" {
		t.Errorf("the item is shown as %q", shown)
	}
}
