package scrolls

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheUpgradeBlockHoldsListsOfPatterns(t *testing.T) {
	file := filepath.Join(t.TempDir(), "golem.hcl")
	for body, want := range map[string]string{
		"never_restart = [\"a*\"]\nalways_restart = []\nconverts_data = [\"c\"]": "{[a*] [] [c]} <nil>",

		`never_restart = "a"`:    "Unsuitable value type",
		`never_restart = [null]`: "Unsuitable value type",
		`never_restart = ["[a"]`: "Pattern is not valid",
		`never_restarts = []`:    "Unsupported argument",
		"}\nupgrade {":           "Duplicate upgrade",
	} {
		if err := os.WriteFile(file, []byte("upgrade {\n"+body+"\n}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		settings, err := ReadHostSettings(file, map[string]any{})
		if got := fmt.Sprint(settings.Upgrade, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", body, got, want)
		}
	}
}
