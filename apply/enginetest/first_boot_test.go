package enginetest

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

// loadFiles loads the scroll that consists of the given files, by path.
func loadFiles(t *testing.T, files map[string]string) *scrolls.Scroll {
	t.Helper()
	dir, tree := t.TempDir(), fstest.MapFS{}
	for name, text := range files {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	if err := os.CopyFS(dir, tree); err != nil {
		t.Fatal(err)
	}
	s, err := scrolls.Load(dir, scrolls.Options{Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Name: "run"})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// inChroot makes a host a chroot, until the returned function boots it.
func inChroot(h *applytest.TempHost) (boot func()) {
	booted := h.Arrange
	h.Arrange = func(opened *host.Host) {
		booted(opened)
		opened.IsChroot = true
	}
	return func() { h.Arrange = booted }
}

// wantWaiting compares the report's waits_for_boot, in which it names a check only by its kind.
func wantWaiting(t *testing.T, r *apply.Report, want ...string) {
	t.Helper()
	var got []string
	for _, i := range r.WaitsForBoot {
		if i.Action == "check" {
			i.Key = scrolls.Key(i.Key).Kind()
		}
		got = append(got, fmt.Sprintf("%s %s %s", i.Leaf, i.Action, i.Key))
	}
	if !slices.Equal(got, want) || r.Partial() {
		t.Errorf("the run is %s, and this waits:\n%s\nwant:\n%s", r.Outcome, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

var databaseAndUsers = map[string]string{
	"db/main.hcl": `
file "/before" { content = "x" }
database "shop" { engine = "postgresql" }
file "/between" { content = "x" }
command "fill" { run = ["put", "/filled", "x"] }
file "/after" { content = "x" }
output "url" { value = "postgres:///shop" }
`,
	"main.hcl": `
scroll "db" { source = "./db" }
scroll "app" {
  file "/code" { content = "x" }
  file "/env" { content = scroll.db.url }
  file "/last" { content = "x" }
}
scroll "report" {
  needs = ["db"]
  file "/query" { content = "x" }
  command "report" { run = ["put", "/report", "x"] }
}
scroll "tool" {
  command "build" {
    run  = ["put", "/tool", "x"]
    undo = ["take", "/tool"]
  }
  check "command" { run = ["has", "/tool", "x"] }
  check "tcp" { address = "127.0.0.1:1" }
}
`,
}

func TestWorkThatNeedsARunningSystemWaitsForTheBoot(t *testing.T) {
	h := applytest.NewProgramHost(t)
	inChroot(h.TempHost)
	found := h.Fingerprint(t, true)
	waiting := []string{
		"db apply database:shop", "db apply command:db/fill", "db apply file:/after",
		"app apply file:/env", "app apply file:/last", "report apply command:report", "tool check tcp",
	}
	r := h.MustApply(t, loadFiles(t, databaseAndUsers))
	wantWaiting(t, r, waiting...)
	h.Did(t, "built", "put /tool x")
	for path, want := range map[string]string{"/before": "x", "/between": "x", "/code": "x", "/query": "x", "/after": "", "/env": "", "/last": ""} {
		h.Content(t, path, want)
	}
	applytest.Says(t, applytest.PlanText(t, r.Plan), "· not booted · first revision", "Waits for the boot", "apply file:/env, file:/last")
	applytest.Says(t, applytest.ReportText(t, r), "tool: 1 check", "Next: boot this system, and apply the same scroll there.")
	if r.LeftOut != nil || len(r.Plan.Checks) != 1 {
		t.Errorf("the report calls %+v left out, and the plan has %d checks", r.LeftOut, len(r.Plan.Checks))
	}

	again := h.MustApply(t, loadFiles(t, databaseAndUsers))
	wantWaiting(t, again, waiting...)
	applytest.Says(t, applytest.PlanText(t, again.Plan), "No changes. Next: boot")

	wantWaiting(t, h.MustApply(t, nil))
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("the destroy left another host:\n%s", diff)
	}
}

func TestExcludingAGlyphThatWaitsDoesNotLetTheNextCommandRun(t *testing.T) {
	h := applytest.NewProgramHost(t)
	inChroot(h.TempHost)
	choice := plan.MakeChoice([]string{"db"}, []string{"database:*"})
	r, err := h.ApplyAs(t.Context(), apply.Options{Scroll: loadFiles(t, databaseAndUsers), Lineage: "run", Choice: choice}, nil)
	if err != nil {
		t.Fatal(err)
	}
	h.Did(t, "without the database")
	wantWaiting(t, r, "db apply command:db/fill", "db apply file:/after")
	if slices.ContainsFunc(r.LeftOut.Glyphs, func(k plan.LeftKey) bool { return k.Key == "file:/after" }) {
		t.Errorf("a glyph that waits is also listed as left out: %+v", r.LeftOut)
	}
}

func TestTheFirstApplyAfterTheBootFinishesTheWorkThatWaited(t *testing.T) {
	files := map[string]string{"main.hcl": `
file "/etc/filter.conf" { content = "x" }
service "filter.service" { reload_on = ["/etc/filter.conf"] }
service "plain.service" { state = "running" }
command "warm" { run = ["test", "warm"] }
file "/etc/last" { content = "x" }
check "command" { run = ["test", "works"] }
`}
	twin, image := applytest.NewUnitHost(t), applytest.NewUnitHost(t)
	twin.Ctl("start", "filter.service")
	twin.MustApply(t, loadFiles(t, files))

	boot := inChroot(image.TempHost)
	r := image.MustApply(t, loadFiles(t, files))
	wantWaiting(t, r, "run start service:plain.service", "run apply command:warm", "run apply file:/etc/last",
		"run reload service:filter.service", "run check command")
	image.Is("plain.service", "inactive")
	image.Content(t, "/etc/last", "")

	boot()
	image.Ctl("start", "filter.service")
	r = image.MustApply(t, loadFiles(t, files))
	wantWaiting(t, r)
	if want := []string{"service:filter.service reload", r.Plan.AllChecks[0].Name()}; !slices.Equal(r.Due, want) {
		t.Errorf("after the boot, %q was due, want %q", r.Due, want)
	}
	image.Same("after the boot", twin.Print())
	image.Content(t, "/etc/last", "x")
	if p := image.MustApply(t, loadFiles(t, files)).Plan; !p.Empty() {
		t.Errorf("the second plan is not empty:\n%s", applytest.PlanText(t, p))
	}
}
