package apply_test

import (
	"testing"

	"golem/reconcilers/fake"
	. "golem/reconcilers/suite/applytest"
	"golem/scrolls"
)

// A guard may answer otherwise once what stands before the command is done. The plan says that it is asked again.
func TestThePlanSaysThatAGuardIsAskedAgain(t *testing.T) {
	h := NewProgramHost(t)
	s := Once(FileGlyph("/asks", "yes"), Command("x", "run", "put /x one", "undo", "take /x", "onlyif", "has /asks yes", "creates", "/x"))
	p, _, err := h.Planned(s, "run")
	if err != nil {
		t.Fatal(err)
	}
	Says(t, PlanText(t, p), "not run: its `onlyif` fails; apply asks again")
	h.MustApply(t, s)
	h.Content(t, "/x", "one")
}

// A file without a mode of its own keeps the one that a package of the same run brings it with.
func TestThePlanSaysThatAPackageMayBringAFilesMode(t *testing.T) {
	h := AptHost(t, []*fake.Package{Pkg("app", "1.0")})
	app, conf := Glyph("apt", scrolls.Attrs{"name": "app"}), FileGlyph("/etc/app/app.conf", "x")
	p, _, err := h.Planned(Once(app, conf, FileGlyph("/etc/other", "x")), "run")
	if err != nil {
		t.Fatal(err)
	}
	Says(t, PlanText(t, p), "file:/etc/app/app.conf  create   mode 0644, or as apt:app brings it\n", "file:/etc/other         create\n")
}
