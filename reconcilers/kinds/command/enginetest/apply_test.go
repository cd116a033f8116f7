package enginetest

import (
	"context"
	"errors"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

func TestACommandRunsAgainIfItsCommandLineChangesButNotIfItsUndoDoes(t *testing.T) {
	h := applytest.NewProgramHost(t)
	found := h.Fingerprint(t, true)
	apply := func(attrs ...any) string {
		return applytest.PlanText(t, h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.Command("x", attrs...)))).Plan)
	}
	applytest.Says(t, apply("run", "put /x one", "undo", "take /x"), "+ command:x  run      runs put /x one")
	h.Did(t, "installed", "put /x one")
	applytest.Says(t, apply("run", "put /x one", "undo", "take /x"), "No changes.")
	h.Did(t, "again")
	applytest.Says(t, apply("run", "put /x two", "undo", "take /x", "on_change", "replace"), "~ command:x  replace  undoes the old version first (take /x), then runs put /x two", "-run: put /x one", "+run: put /x two")
	h.Did(t, "another version", "take /x", "put /x two")
	applytest.Says(t, apply("run", "put /x two", "undo", "take  /x twice"), "· command:x  record   its undo changes; it is not run again")
	h.Did(t, "another undo")
	applytest.Says(t, apply("run", "put /x two", "undo", "take /x twice", "timeout", "1m"), "1 glyph was edited or moved in the scroll, with no effect on the host")
	h.Did(t, "another timeout")
	r := h.MustApply(t, nil)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "- command:x  undo     runs its undo: take /x twice")
	h.Did(t, "undeclared", "take /x twice")
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("undeclaring left another host:\n%s", diff)
	}
	h.CheckJournal(t)
}

func TestTheArgumentsCreatesUnlessAndOnlyifDecideWhetherACommandRuns(t *testing.T) {
	for _, c := range []struct {
		attr, value, run string
		done, asks, says string // what makes the guard hold, and ask; how the plan says so
	}{
		{"creates", "/x", "put /x one", "put /x one", "take /x", "/x is not there"},
		{"unless", "has /x one", "put /x one", "put /x one", "put /x other", "its `unless` fails"},
		{"onlyif", "has /asks yes", "take /asks", "take /asks", "put /asks yes", "its `onlyif` succeeds"},
	} {
		t.Run(c.attr, func(t *testing.T) {
			h := applytest.NewProgramHost(t)
			programs := fake.Programs{Root: h.RootDir}
			g := func() *scrolls.Scroll {
				return applytest.ScrollOf(applytest.LeafOf("a", applytest.Command("x", "run", c.run, "undo", "take /x", c.attr, c.value)))
			}
			programs.Run(strings.Fields(c.done)...)
			r := h.MustApply(t, g())
			applytest.Says(t, applytest.PlanText(t, r.Plan), "· command:x  record   not run: ")
			h.Did(t, "found done")
			applytest.Says(t, applytest.PlanText(t, h.MustApply(t, g()).Plan), "No changes.")
			for range 2 {
				programs.Run(strings.Fields(c.asks)...)
				r = h.MustApply(t, g())
				applytest.Says(t, applytest.PlanText(t, r.Plan), "! command:x  repair   "+c.says+"; runs "+c.run)
				h.Did(t, "asks", c.run)
				applytest.Says(t, applytest.PlanText(t, h.MustApply(t, g()).Plan), "No changes.")
			}
			h.MustApply(t, nil)
			if c.attr == "onlyif" {
				h.Did(t, "undeclared", "take /x")
			} else {
				h.Did(t, "undeclared after repairs of a result that was there before golem")
			}
		})
	}
}

func TestANewGuardRunsNothingIfThePlanSaidSo(t *testing.T) {
	h := applytest.NewProgramHost(t)
	apply := func(asks string, guard ...any) string {
		x := applytest.Command("x", append([]any{"run", "take /asks"}, guard...)...)
		earlier := applytest.Command("earlier", "run", "put /asks "+asks)
		return applytest.PlanText(t, h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", earlier, x))).Plan)
	}
	apply("no")
	h.Did(t, "at first", "put /asks no", "take /asks")
	applytest.Says(t, apply("yes", "onlyif", "has /asks yes"), "its onlyif changes; it is not run again")
	h.Did(t, "with the new guard", "put /asks yes")
	applytest.Says(t, apply("yes", "onlyif", "has /asks yes"), "! command:x  repair")
	h.Did(t, "at the next apply", "take /asks")
}

func TestACommandIsRolledBackIfItsOnlyifStillSucceedsAfterItRan(t *testing.T) {
	h := applytest.NewProgramHost(t)
	s := applytest.ScrollOf(applytest.LeafOf("a", applytest.Command("x", "run", "put /x one", "undo", "take /x", "onlyif", "has /asks yes")))
	h.WriteFile(t, "/asks", "yes")
	r, err := h.Apply(s, "run")
	if err != nil || r.Outcome != "rolled_back" {
		t.Fatalf("%v %s", err, applytest.ReportText(t, r))
	}
	applytest.Says(t, applytest.ReportText(t, r), "command:x: it ran, and has still to be run: its `onlyif` succeeds")
	h.Did(t, "asks still", "put /x one", "take /x") // another try would do no good
}

func TestRemovingACommandThatNeverRanDoesNotRunItsUndo(t *testing.T) {
	h := applytest.NewProgramHost(t)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.Command("x", "run", "put /etc/found x", "undo", "take /etc/found", "creates", "/etc/found"))))
	r := h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.Command("x", "run", "put /etc/found y", "undo", "take /etc/found", "creates", "/etc/found"))))
	applytest.Says(t, applytest.PlanText(t, r.Plan), "not run: /etc/found is there")
	r = h.MustApply(t, nil)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "· command:x  forget   golem did not run it")
	h.Did(t, "in all")
}

func TestPlanAndReportWarnOfACommandWithoutUndo(t *testing.T) {
	h := applytest.NewProgramHost(t)
	x := func(text string) *scrolls.Glyph { return applytest.Command("x", "run", "put /x "+text) }
	r := h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", x("one"))))
	applytest.Says(t, applytest.PlanText(t, r.Plan), "Cannot be undone\n  command:x  it has no undo, so what it does stays")
	r = h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", x("two"))))
	applytest.Says(t, applytest.PlanText(t, r.Plan), "Cannot be undone\n  command:x  the version that ran has no undo: what it did stays")
	r = h.MustApply(t, nil)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "· command:x  forget", "Cannot be undone\n  command:x  it has no undo, so what it did stays")
	h.Did(t, "in all", "put /x one", "put /x two")

	// A leaf that fails says what of it could not be taken back.
	r, err := h.Apply(applytest.Once(applytest.FileGlyph("/etc/f", "f"), x("one"), applytest.Command("y", "run", "half /y boom")), "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.ReportText(t, r), "it failed; its changes were undone, except what has no undo",
		"command:y: run half: boom",
		"command:x: it ran and has no undo: what it did stays",
		"command:y: it is not known whether it took effect: it was run, or was about to be, and has no undo")
	h.Content(t, "/x", "one")
	h.Content(t, "/y", "boom")
}

func TestAFailingCommandIsUndoneBetweenItsTries(t *testing.T) {
	h := applytest.NewProgramHost(t)
	s := applytest.ScrollOf(applytest.LeafOf("a", applytest.Command("x", "run", "half /x boom", "undo", "take /x")))
	s.Leaves[0].Policy.Retry.MaxAttempts = 2
	r, err := h.Apply(s, "run")
	if err != nil || r.Outcome != "rolled_back" {
		t.Fatalf("%v %s", err, applytest.ReportText(t, r))
	}
	applytest.Says(t, applytest.ReportText(t, r), "run half: boom")
	h.Did(t, "two tries", "half /x boom", "take /x", "half /x boom", "take /x")
}

func TestATriggerRunsACommandAgain(t *testing.T) {
	h := applytest.NewProgramHost(t)
	s := func(content, version string, more ...*scrolls.Glyph) *scrolls.Scroll {
		x := applytest.Command("x", "run", "put /x "+version, "undo", "take /x", "unless", "has /etc/found found\n", "triggered_by", "file:/etc/conf")
		x.Attrs["unless"] = []any{"has", "/etc/found", "found\n"} // always: it runs only when it is triggered
		return applytest.Once(append([]*scrolls.Glyph{applytest.FileGlyph("/etc/conf", content), x}, more...)...)
	}
	r := h.MustApply(t, s("one", "one"))
	applytest.Says(t, applytest.PlanText(t, r.Plan), "may run  its `unless` succeeds now", "Triggered\n  run command:x  file:/etc/conf changes")
	h.Did(t, "its file came", "put /x one")
	h.MustApply(t, s("one", "one"))
	h.Did(t, "nothing changed")
	h.MustApply(t, s("two", "one"))
	h.Did(t, "its file changed", "put /x one")

	// A leaf that is rolled back runs what stood before, for it to read the old file.
	r, err := h.Apply(s("three", "three", applytest.Command("y", "run", "fail no")), "run")
	if err != nil || r.Outcome != "rolled_back" {
		t.Fatalf("%v %s", err, applytest.ReportText(t, r))
	}
	h.Content(t, "/etc/conf", "two")
	h.Did(t, "rolled back", "fail no", "put /x one")

	// It may have run by a trigger only: it is undone.
	r = h.MustApply(t, nil)
	applytest.Says(t, applytest.PlanText(t, r.Plan), "runs its undo: take /x; a trigger may have run it")
	h.Did(t, "undeclared", "take /x")
}

func TestATriggerDoesNotRepeatACommandThatJustRan(t *testing.T) {
	h := applytest.NewProgramHost(t)
	before, after := applytest.FileGlyph("/etc/before", "x"), applytest.FileGlyph("/etc/after", "x")
	x := applytest.Command("x", "run", "put /x one", "undo", "take /x", "triggered_by", "file:/etc/**")
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", before, x)))
	h.Did(t, "behind what changes", "put /x one")
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", before, x, after)))
	h.Did(t, "before what changes", "put /x one")
	// A new command that is taken back is not run by the trigger that its leaf fires again.
	h.MustApply(t, nil)
	h.Did(t, "undeclared", "take /x")
	if r, err := h.Apply(applytest.Once(before, x, applytest.Command("y", "run", "fail no")), "run"); err != nil || r.Outcome != "rolled_back" {
		t.Fatalf("%v %s", err, applytest.ReportText(t, r))
	}
	h.Did(t, "rolled back", "put /x one", "fail no", "take /x")
}

func TestACommandsPreconditionIsCheckedAgainAfterEarlierGlyphsAreApplied(t *testing.T) {
	h := applytest.NewProgramHost(t)
	conf := applytest.FileGlyph("/etc/conf", "done")
	x := applytest.Command("x", "run", "put /x one", "undo", "take /x", "unless", "has /etc/conf done")
	r := h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", conf, x)))
	applytest.Says(t, applytest.PlanText(t, r.Plan), "runs put /x one: its `unless` fails")
	h.Did(t, "at apply the guard holds")
	// Where nothing came before it, a guard that moved since the plan is the host that moved.
	_, err := h.ApplyAs(context.Background(), apply.Options{
		Scroll: applytest.ScrollOf(applytest.LeafOf("b", applytest.Command("z", "run", "put /z z", "undo", "take /z", "creates", "/etc/z"))), Lineage: "other",
		Approve: func(*plan.Plan) (bool, error) {
			h.WriteFile(t, "/etc/z", "by hand")
			return true, nil
		},
	}, nil)
	if !errors.Is(err, replace.ErrMoved) {
		t.Errorf("the guard moved since the plan: %v", err)
	}
}

func TestACommandIsRefusedOnAHostThatIsNotBooted(t *testing.T) {
	h := applytest.HostWith(t, nil)
	_, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("a", applytest.Command("x", "run", "true"))), "run")
	if err == nil || !strings.Contains(err.Error(), "Needs a live host") {
		t.Errorf("it says %v", err)
	}
}

func TestACommandRenamedWithMovedFromDoesNotRunAgain(t *testing.T) {
	h := applytest.NewProgramHost(t)
	x := func(name, from string) *scrolls.Glyph {
		g := applytest.Command(name, "run", "put /x one", "undo", "take /x")
		g.MovedFrom = scrolls.Key(from)
		return g
	}
	h.MustApply(t, applytest.Once(x("old", "")))
	h.Did(t, "installed", "put /x one")
	r := h.MustApply(t, applytest.Once(x("new", "command:old")))
	applytest.Says(t, applytest.PlanText(t, r.Plan), "· command:new  record   was command:old; it is not run again")
	for _, s := range []*scrolls.Scroll{applytest.Once(x("new", "command:old")), applytest.Once(x("new", ""))} {
		if r := h.MustApply(t, s); !r.Plan.Empty() {
			t.Errorf("it finds something to do:\n%s", applytest.PlanText(t, r.Plan))
		}
	}
	// The old name is free for another.
	h.MustApply(t, applytest.Once(x("new", ""), applytest.Command("old", "run", "put /y one", "undo", "take /y")))
	h.Did(t, "another by the old name", "put /y one")
	h.MustApply(t, nil)
	h.Did(t, "undeclared", "take /y", "take /x")
	h.CheckJournal(t)
}

func TestARemovedCommandIsNotUndoneIfItsOnUndeclareArgumentIsLeave(t *testing.T) {
	h := applytest.NewProgramHost(t)
	g := applytest.Command("x", "run", "put /x one", "undo", "take /x")
	g.OnUndeclare = "leave"
	h.MustApply(t, applytest.Once(g))
	h.MustApply(t, nil)
	h.Did(t, "in all", "put /x one")
	h.Content(t, "/x", "one")
}

func TestGolemsOwnResultThatARollbackFindsIsNotTheOriginal(t *testing.T) {
	h := applytest.NewProgramHost(t)
	s := applytest.Once(applytest.Command("x", "run", "put /x one", "undo", "put /undone yes", "unless", "has /x one"))
	h.MustApply(t, s)
	h.MustApply(t, applytest.Once(applytest.FileGlyph("/other", "")))
	if _, err := h.ApplyAs(t.Context(), apply.Options{Lineage: "run", Back: &revisions.Back{To: 1}}, nil); err != nil {
		t.Fatal(err)
	}
	h.WriteFile(t, "/x", "by hand")
	h.MustApply(t, s)
	h.Did(t, "applied, removed, rolled back and repaired", "put /x one", "put /undone yes", "put /x one")
	h.MustApply(t, nil)
	h.Did(t, "undeclared", "put /undone yes")
}
