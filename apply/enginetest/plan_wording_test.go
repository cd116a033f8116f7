package enginetest

import (
	"strings"
	"testing"

	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// A guard may answer otherwise once what stands before the command is done. The plan says that it is asked again.
func TestThePlanSaysThatACommandsGuardRunsAgain(t *testing.T) {
	h := applytest.NewProgramHost(t)
	s := applytest.Once(applytest.FileGlyph("/asks", "yes"), applytest.Command("x", "run", "put /x one", "undo", "take /x", "onlyif", "has /asks yes", "creates", "/x"))
	p, _, err := h.Planned(s, "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.PlanText(t, p), "+ command:x   may run  its `onlyif` fails now; apply asks again", "Plan: 1 to create, 1 may run.")
	h.MustApply(t, s)
	h.Content(t, "/x", "one")
}

// A file without a mode of its own keeps the one that a package of the same run brings it with.
func TestThePlanSaysThatAPackageMayBringAFilesMode(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("app", "1.0")})
	app, conf := applytest.Glyph("apt", scrolls.Attrs{"name": "app"}), applytest.FileGlyph("/etc/app/app.conf", "x")
	p, _, err := h.Planned(applytest.Once(app, conf, applytest.FileGlyph("/etc/other", "x")), "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.PlanText(t, p), "file:/etc/app/app.conf  create\n", "file:/etc/other         create\n")
	applytest.Says(t, verbosePlan(t, p), "file:/etc/app/app.conf  create   mode 0644, or as apt:app brings it")
}

func verbosePlan(t *testing.T, p *plan.Plan) string {
	t.Helper()
	var b strings.Builder
	if err := p.Text(plan.NewPrinter(&b, plan.Style{Verbose: true})); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// The package may bring the file with that mode, and then the run only records it.
func TestThePlanPromisesNoChangeOfModeToAnEditedFileThatAPackageMayBring(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("app", "1.0")})
	mode := applytest.Glyph("file", scrolls.Attrs{"path": "/etc/app/app.conf", "mode": "0640"})
	p, _, err := h.Planned(applytest.Once(applytest.Glyph("apt", scrolls.Attrs{"name": "app"}), applytest.LineGlyph("/etc/app/app.conf", "a"), mode), "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.PlanText(t, p), "mode 0640; original known during the run\n")
	applytest.Says(t, verbosePlan(t, p), "original known during the run; apt:app may bring the file")
}

// apt installs neighbouring packages together, and the plan lists the dependencies of all in one section.
func TestThePlanDoesNotCreditTheFirstPackageWithAllOthers(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("git", "1.0"), applytest.Pkg("app", "1.0", "depends app-common"), applytest.Pkg("app-common", "1.0")})
	git, app := applytest.Glyph("apt", scrolls.Attrs{"name": "git"}), applytest.Glyph("apt", scrolls.Attrs{"name": "app"})
	p, _, err := h.Planned(applytest.Once(git, app, applytest.FileGlyph("/etc/app/app.conf", "x")), "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.PlanText(t, p), "apt:git                 install  version 1.0\n", "removed\n  + 1 to install: app-common\n")
	applytest.Says(t, verbosePlan(t, p), "mode 0644, or as apt:app brings it")
}
