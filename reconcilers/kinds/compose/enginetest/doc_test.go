// Package enginetest tests the kind compose in whole applies, with a simulated docker.
package enginetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
	"golem/state"
)

// A shopHost has docker, and the images app:1 and app:2. Each image migrates the data to its own version when it starts, and
// refuses newer data. It also refuses a mounted file that is meant for the other version.
type shopHost struct {
	*applytest.TempHost
	t       *testing.T
	docker  *fake.Compose
	schema  string // the version of the data
	crashes string // an image that exits before it migrates
	starts  []string
}

func newShopHost(t *testing.T) *shopHost {
	h := &shopHost{TempHost: applytest.HostWith(t, map[string]string{"/etc/found": "found", "/srv/found": "found"}), t: t}
	h.docker = &fake.Compose{Root: h.RootDir, Registry: []string{"app:1", "app:2", "db:1", "db:2"}, Runs: h.runs}
	h.Arrange = func(opened *host.Host) {
		laws.Programs(opened, func(c host.Command) (fake.Answer, bool, error) {
			if c.Argv[0] == "false" {
				return fake.Answer{Code: 1}, true, nil
			}
			if c.Argv[0] == "git" {
				return fake.Git(h.RootDir+c.Dir, c.Argv[1:]), true, nil
			}
			a, found := h.docker.Run(c.Stdin, c.Argv...)
			return a, found, nil
		})
	}
	return h
}

func (h *shopHost) runs(image, mounted string) bool {
	h.starts = append(h.starts, image)
	version, isApp := strings.CutPrefix(image, "app:")
	hasOtherFile := mounted != "" && mounted != "for "+version
	if image == h.crashes || (isApp && (version < h.schema || hasOtherFile)) {
		return false
	}
	if isApp {
		h.schema = version
	}
	return true
}

// running lists the images of the running containers of the project shop.
func (h *shopHost) running() string {
	var images []string
	for line := range strings.Lines(h.docker.Print()) {
		name, _, _ := strings.Cut(line, " ")
		if fields := strings.Fields(line); strings.HasPrefix(name, "/shop") && fields[1] != "runs" && strings.Contains(h.docker.Print(), name+" runs") {
			images = append(images, fields[2])
		}
	}
	return strings.Join(images, " ")
}

func (h *shopHost) wantRunning(want string) {
	h.t.Helper()
	if got := h.running(); got != want {
		h.t.Fatalf("%q runs, want %q:\n%s", got, want, h.docker.Print())
	}
}

// fails runs an apply that must fail, and returns its report on one line.
func (h *shopHost) fails(o apply.Options) string {
	h.t.Helper()
	o.Lineage = "run"
	report, err := h.ApplyAs(context.Background(), o, nil)
	if err != nil || !report.Partial() {
		h.t.Fatalf("the run ends with %v and %q", err, report.Outcome)
	}
	return strings.Join(strings.Fields(applytest.ReportText(h.t, report)), " ")
}

func rollbackTo(revision int) apply.Options {
	return apply.Options{Lineage: "run", Back: &revisions.Back{To: revision}, Run: state.Run{Command: state.CommandRollback}}
}

// plan returns the plan for a scroll on one line, or "" if there is nothing to do.
func (h *shopHost) plan(s *scrolls.Scroll) string {
	h.t.Helper()
	p, _, err := h.Planned(s, "run")
	if err != nil {
		h.t.Fatal(err)
	}
	if p.Empty() {
		return ""
	}
	return strings.Join(strings.Fields(applytest.PlanText(h.t, p)), " ")
}

func (h *shopHost) wantSettled(s *scrolls.Scroll) {
	h.t.Helper()
	if text := h.plan(s); text != "" {
		h.t.Errorf("the next plan is not empty: %s", text)
	}
}

func (h *shopHost) wantAbsent(file string) {
	h.t.Helper()
	if _, err := os.Lstat(h.RootDir + file); !errors.Is(err, os.ErrNotExist) {
		h.t.Errorf("%s: got %v, want no such file", file, err)
	}
}

// project declares a compose project whose services are written like "web: {image: 'app:1'}".
func project(name string, services ...string) *scrolls.Glyph {
	return applytest.Glyph("compose", scrolls.Attrs{"name": name, "content": fmt.Sprintf("services:\n  %s\n", strings.Join(services, "\n  "))})
}

func failingCheck(s *scrolls.Scroll) *scrolls.Scroll {
	s.Leaves[0].Checks = append(s.Leaves[0].Checks, applytest.CommandCheck("false"))
	return s
}
