package manual

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// The examples of a kind's page: files as they are before and after, and a scroll between.
var (
	pageFile   = regexp.MustCompile("(?ms)^(Before|Afterwards), `(/\\S+)` has:\n+```\n(.*?)^```$")
	pageScroll = regexp.MustCompile("(?ms)^## Examples?\n.*?^```hcl\n(.*?)^```$")
)

// TestTheExamplesOfThePagesDoWhatTheySay applies each kind's example to the files that it
// shows: they become what it shows, the next plan is empty, and destroy gives them back.
func TestTheExamplesOfThePagesDoWhatTheySay(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../../docs/kinds/*.md")
	if err != nil {
		t.Fatal(err)
	}
	tried := map[string]bool{}
	for _, file := range files {
		page := harness.ReadPage(t, file)
		shown := pageFile.FindAllStringSubmatch(page, -1)
		scroll := pageScroll.FindStringSubmatch(page)
		if len(shown) == 0 || scroll == nil {
			continue
		}
		name := strings.TrimSuffix(filepath.Base(file), ".md")
		tried[name] = true
		t.Run(name, func(t *testing.T) {
			b := harness.NewBox(t)
			for _, m := range shown {
				if m[1] == "Before" {
					b.Write("tree"+m[2], m[3])
				}
			}
			before := b.Print()
			b.Declare(scroll[1])
			harness.NewValidator().Fits(t, "plan.schema.json", b.Want(0, "plan", "--json", b.Scroll).Stdout)
			b.Apply()
			for _, m := range shown {
				if now := b.Read("tree" + m[2]); m[1] == "Afterwards" && now != m[3] {
					t.Errorf("%s is\n%s\nand the page shows\n%s", m[2], now, m[3])
				}
			}
			harness.Says(t, b.Want(0, "plan", b.Scroll).Stdout, "No changes.")
			harness.NewValidator().Fits(t, "plan.schema.json", b.Want(0, "plan", "--destroy", "--json", b.Scroll).Stdout)
			b.Destroy()
			b.Same("after destroy", before)
		})
	}
	for _, name := range []string{"line", "region", "entry", "file", "sysctl", "kernel_module", "fstab", "mount", "swap"} {
		if !tried[name] {
			t.Errorf("docs/kinds/%s.md has no example", name)
		}
	}
}
