package paths_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	. "golem/reconcilers/suite/applytest"
	"golem/scrolls"
)

func TestThePlanWarnsThatABootRemovesADirectoryInRun(t *testing.T) {
	for path, want := range map[string]bool{"/run/shop": true, "/var/run/shop": true, "/runner/shop": false, "/srv/run/shop": false} {
		h := HostWith(t, map[string]string{"/run/found": "", "/var/found": ""})
		if err := os.Symlink("../run", h.RootDir+"/var/run"); err != nil {
			t.Fatal(err)
		}
		warns := func(g *scrolls.Glyph) bool {
			return strings.Contains(fmt.Sprint(h.MustApply(t, ScrollOf(LeafOf("a", g))).Plan.Warnings), "RuntimeDirectory")
		}
		directory := Glyph("directory", scrolls.Attrs{"path": path})
		if got := warns(directory); got != want {
			t.Errorf("%s: the plan warns: %v, want %v", path, got, want)
		}
		if warns(directory) || warns(absent("directory", path)) {
			t.Errorf("%s: a plan that creates nothing warns", path)
		}
	}
}
