package enginetest

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func bindHost(t *testing.T) *applytest.TempHost {
	h := applytest.HostWith(t, map[string]string{
		"/srv/source": "source\n", "/etc/stock": "stock\n", "/etc/empty": "", "/etc/fstab": "",
		fake.MountInfo: "1 0 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw\n",
	})
	h.Arrange = func(opened *host.Host) {
		laws.Programs(opened, func(c host.Command) (fake.Answer, bool, error) {
			a, ok := fake.Kernel{Root: h.RootDir}.Run(c.Argv...)
			return a, ok, nil
		})
	}
	return h
}

// filesOf is a host's fingerprint with its table of mounts, and without the kernel's other files.
func filesOf(t *testing.T, h *applytest.TempHost) map[string]string {
	all := h.Fingerprint(t, false)
	maps.DeleteFunc(all, func(path, _ string) bool {
		return strings.Contains(path, "proc/") && !strings.HasSuffix(path, "mountinfo")
	})
	return all
}

func TestABoundFileSurvivesAPowerCutAtEveryCall(t *testing.T) {
	var glyphs []*scrolls.Glyph
	for _, target := range []string{"/jail/etc/new", "/etc/stock", "/etc/empty"} {
		glyphs = append(glyphs, applytest.Glyph("mount", scrolls.Attrs{"target": target, "source": "/srv/source", "options": "bind"}))
	}
	bound := scrollOf(glyphs...)
	settle := func(h *applytest.TempHost, s *scrolls.Scroll, when string) {
		t.Helper()
		if report, err := h.Apply(s, "crash"); err != nil || report.Partial() {
			t.Fatalf("%s: %v %+v", when, err, applytest.Failures(report))
		}
	}
	for name, act := range map[string]struct{ before, scroll *scrolls.Scroll }{"apply": {nil, bound}, "destroy": {bound, nil}} {
		stage := func() (*applytest.TempHost, map[string]string) {
			h := bindHost(t)
			found := filesOf(t, h)
			if act.before != nil {
				settle(h, act.before, "before the "+name)
			}
			return h, found
		}
		counted, _ := stage()
		for _, n := range applytest.SomeOf(t, counted.CallsOf(t, act.scroll, nil), 25) {
			h, found := stage()
			calls, when := 0, fmt.Sprintf("%s, cut at call %d", name, n)
			if _, err := h.ApplyWith(act.scroll, "crash", func(string, string) error {
				if calls++; calls < n {
					return nil
				}
				return unix.EIO
			}); err == nil {
				t.Fatalf("%s: the run says nothing of it", when)
			}
			settle(h, act.scroll, when)
			settle(h, nil, when)
			if diff := applytest.Compare(found, filesOf(t, h)); diff != "" {
				t.Fatalf("%s: destroy does not give the host back:\n%s", when, diff)
			}
		}
	}
}
