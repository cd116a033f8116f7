package enginetest

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestThePlanWarnsThatABootRemovesADirectoryInRun(t *testing.T) {
	for path, want := range map[string]bool{"/run/shop": true, "/var/run/shop": true, "/runner/shop": false, "/srv/run/shop": false} {
		h := applytest.HostWith(t, map[string]string{"/run/found": "", "/var/found": ""})
		if err := os.Symlink("../run", h.RootDir+"/var/run"); err != nil {
			t.Fatal(err)
		}
		warns := func(g *scrolls.Glyph) bool {
			return strings.Contains(fmt.Sprint(h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", g))).Plan.Warnings), "RuntimeDirectory")
		}
		directory := applytest.Glyph("directory", scrolls.Attrs{"path": path})
		if got := warns(directory); got != want {
			t.Errorf("%s: the plan warns: %v, want %v", path, got, want)
		}
		if warns(directory) || warns(absent("directory", path)) {
			t.Errorf("%s: a plan that creates nothing warns", path)
		}
	}
}

func TestThePlanWarnsOfAModeThatMasksAnACL(t *testing.T) {
	for mode, want := range map[string]bool{"0700": true, "0710": true, "0750": false, "0775": false} {
		h := applytest.HostWith(t, map[string]string{"/srv/shop/page": ""})
		err := unix.Setxattr(h.RootDir+"/srv/shop", host.ACLAccess, host.ModeACL(0o770).Put(host.ACLUser, 4242, 5).Bytes(), 0)
		if errors.Is(err, unix.ENOTSUP) || errors.Is(err, unix.EINVAL) {
			t.Skipf("no ACL can be set here: %v", err)
		}
		if err != nil {
			t.Fatal(err)
		}
		r := h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/shop", "mode": mode}))))
		if got := strings.Contains(fmt.Sprint(r.Plan.Warnings), "user:4242:r-x"); got != want {
			t.Errorf("mode %s: the plan warns: %v, want %v", mode, got, want)
		}
	}
}
