package preview

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/reconcilers"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

// add loads a scroll, and adds it to a new Dir as the host "h".
func add(t *testing.T, scroll string) *Dir {
	t.Helper()
	p := &scrolls.Preview{}
	o := scrolls.Options{Name: "a", Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Facts: facts.Blank(), Offline: true, Preview: p}
	if _, err := scrolls.LoadText(scroll, o); err != nil {
		t.Fatal(err)
	}
	d, err := NewDir(t.TempDir())
	if err == nil {
		err = d.Add("h", p)
	}
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestEveryKindIsListedIfAllItsArgumentsAreUnknown(t *testing.T) {
	for header, kinds := range map[string][]scrolls.Kind{`%s "a"`: reconcilers.Kinds(), "check %q": checks.Kinds} {
		for _, kind := range kinds {
			block := fmt.Sprintf(header, kind.Name) + " {\n"
			for _, attr := range kind.Attrs {
				block += attr.Name + " = host.addresses[0]\n"
			}
			list := string(add(t, "apt \"first\" {}\n"+block+"}\n").files["h.txt"].Data)
			if !strings.Contains(list, kind.Name+":") || !strings.Contains(list, scrolls.Unknown) || strings.Contains(list, "golemmask") {
				t.Errorf("%s:\n%s", kind.Name, list)
			}
		}
	}
}

func TestArgumentsThatAreAlwaysSecretAreHidden(t *testing.T) {
	d := add(t, `database_user "a" { password = "hunter2-${host.hostname}" }
git "/srv/a" { source = "https://me:hunter2@example.org/${host.hostname}" }
`)
	if list := string(d.files["h.txt"].Data); strings.Contains(list, "hunter2") || !strings.Contains(list, "example.org") {
		t.Error(list)
	}
}

func TestALinkThatAppearsInTheDirectoryIsNotFollowedOut(t *testing.T) {
	d, outside := add(t, `file "/a" { content = "" }`), t.TempDir()
	if err := os.Symlink(outside, filepath.Join(d.path, "h")); err != nil {
		t.Fatal(err)
	}
	_, err := d.Write()
	if entries, _ := os.ReadDir(outside); err == nil || len(entries) > 0 {
		t.Errorf("wrote %v: %v", entries, err)
	}
}
