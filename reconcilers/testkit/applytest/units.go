package applytest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// A UnitHost is a TempHost with a fake systemd.
type UnitHost struct {
	*TempHost
	*fake.Systemd
	T Tester
}

// LibUnits is the directory of UnitFiles.
const LibUnits = "/usr/lib/systemd/system/"

// UnitFiles are the units of every UnitHost.
var UnitFiles = map[string]string{
	"web.service":    "[Service]\nType=notify\nExecStart=/fake/run\nExecReload=/fake/reload\n[Install]\nWantedBy=multi-user.target\nAlias=www.service\n",
	"web.socket":     "[Socket]\nListenStream=80\n[Install]\nWantedBy=sockets.target\n",
	"docker.service": "[Service]\nType=notify\nExecStart=/fake/run\nExecReload=/fake/reload\n[Install]\nWantedBy=multi-user.target\n",
	"filter.service": "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/fake/run\nExecReload=/fake/reload\n[Install]\nWantedBy=sysinit.target\n",
	"needs.service":  "[Unit]\nRequires=docker.service\n[Service]\nExecStart=/fake/run\n",
	"once.service":   "[Service]\nType=oneshot\nExecStart=/fake/run\n",
	"plain.service":  "[Service]\nExecStart=/fake/run\n",
	"fail.service":   "[Service]\nType=forking\nExecStart=/fake/fail\n",
	"false.service":  "[Service]\nExecStart=/fake/fail\n",
	"dies.service":   "[Service]\nExecStart=/fake/dies\n",
	"ends.service":   "[Service]\nExecStart=/fake/ends\n",
	"loops.service":  "[Service]\nExecStart=/fake/dies\nRestart=always\n",
	"stuck.service":  "[Service]\nExecStart=/fake/stuck\n",
	"waker.socket":   "[Socket]\nListenStream=81\n[X-Hidden]\nService=web.service\n",
	"also.service":   "[Service]\nExecStart=/fake/run\n[Install]\nAlso=web.socket\n",
}

// NewUnitHost makes a booted host with UnitFiles.
func NewUnitHost(t Cleaner) *UnitHost {
	l := NewTempHost(t)
	t.Cleanup(l.Remove)
	h := UnitHostAt(l)
	h.T = t
	err := errors.Join(h.Boot(), os.MkdirAll(h.RootDir+"/etc/systemd/system", 0o755))
	for name, text := range UnitFiles {
		err = errors.Join(err, h.Write(LibUnits+name, text))
	}
	must(t, err)
	return h
}

// UnitHostAt adds a fake systemd to a host. It keeps any state that an earlier process saved there.
func UnitHostAt(l *TempHost) *UnitHost {
	h := &UnitHost{TempHost: l, Systemd: &fake.Systemd{Root: l.RootDir, State: filepath.Join(l.Dir, "systemd")}}
	l.Arrange = func(opened *host.Host) { RunBySystemd(opened, h.Systemd) }
	return h
}

// RunBySystemd routes a host's commands and sleeps to a fake systemd.
func RunBySystemd(opened *host.Host, sd *fake.Systemd) {
	laws.Programs(opened, func(c host.Command) (fake.Answer, bool, error) {
		testsCopy := c.Argv[0] == "systemd-run" && c.Argv[len(c.Argv)-1] == "version"
		if testsCopy || c.Argv[0] == "test" { // the latter is the tests' "validate" command
			return fake.Answer{}, true, nil
		}
		a, ok := sd.Run(c.Argv...)
		return a, ok, nil
	})
	opened.Sleep = func(_ context.Context, d time.Duration) error { sd.Sleep(d); return nil }
}

// Ctl runs systemctl as an administrator would, and fails the test on an error.
func (h *UnitHost) Ctl(args ...string) {
	if a, _ := h.Run(append([]string{"systemctl"}, args...)...); a.Code != 0 {
		h.T.Fatalf("systemctl %v: %s", args, a.Err)
	}
}

// Declare applies service glyphs in one leaf, which must succeed.
func (h *UnitHost) Declare(glyphs ...*scrolls.Glyph) *apply.Report {
	return h.MustApply(h.T, ScrollOf(LeafOf("units", glyphs...)))
}

// Service returns a service glyph. attrs are name-value pairs.
func Service(unit string, attrs ...any) *scrolls.Glyph {
	return glyphWith("service", scrolls.Attrs{"unit": unit}, attrs)
}

// Is fails the test unless a unit's ActiveState is want.
func (h *UnitHost) Is(unit, want string) {
	if got := h.Active(unit); got != want {
		h.T.Fatalf("%s is %s, want %s", unit, got, want)
	}
}

// Same fails the test unless systemd's fingerprint equals want.
func (h *UnitHost) Same(when, want string) {
	if got := h.Print(); got != want {
		h.T.Fatalf("%s:\nwas\n%s\nis\n%s", when, want, got)
	}
}

// RunChecked applies a scroll, and returns false if it was refused or rolled back. The test fails if a unit is not as declared,
// or if a second run finds changes. The units that the scroll stops are added to the given set.
func (h *UnitHost) RunChecked(t *rapid.T, s *scrolls.Scroll, stopped map[string]bool) bool {
	t.Logf("apply %s", Describe(s))
	was := h.Print()
	r, err := h.Apply(s, "run")
	switch {
	case errors.As(err, new(*scrolls.Diagnostics)):
		h.Same("refused", was)
		return false
	case err == nil && r.Outcome == "rolled_back":
		h.Same("rolled back", was)
		return false
	case err == nil && r.Partial():
		t.Skip("granted in part")
	case err != nil:
		t.Fatalf("%v %+v", err, Failures(r))
	}
	h.NoteStops(s, was, stopped)
	t.Logf("leaves\n%s", h.Print())
	if wrong := h.UnlikeDeclared(s); len(wrong) > 0 {
		t.Fatalf("not as declared: %q", wrong)
	}
	if again, err := h.Apply(s, "run"); err != nil || !again.Plan.Empty() {
		t.Fatalf("a second run finds something to do: %v\n%s", err, PlanText(t, again.Plan))
	}
	return true
}

// SameBut fails the test unless two snapshots of systemd are equal. The units in the given set may have stayed stopped.
func SameBut(t Tester, want, got string, stopped map[string]bool) {
	was, is := strings.Split(want, "\n"), strings.Split(got, "\n")
	var wrong []string
	for _, line := range was {
		if f := strings.Fields(line); !slices.Contains(is, line) && !(f[0] == "unit" && stopped[f[1]]) {
			wrong = append(wrong, "is gone: "+line)
		}
	}
	for _, line := range is {
		if !slices.Contains(was, line) {
			wrong = append(wrong, "is new: "+line)
		}
	}
	if len(wrong) > 0 {
		slices.Sort(wrong)
		t.Fatalf("%s\nwas\n%s\nis\n%s", strings.Join(wrong, "\n"), want, got)
	}
}
