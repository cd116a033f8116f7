package enginetest

import (
	"fmt"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
)

func says(t *testing.T, text any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(text), part) {
			t.Errorf("want %q in:\n%v", part, text)
		}
	}
}

// fails wants a run that is rolled back, and returns its notes.
func (s *shop) fails(r *apply.Report, err error) []string {
	s.t.Helper()
	if err != nil || !r.Partial() {
		s.t.Fatalf("want a failed leaf, got %v %s", err, r.Outcome)
	}
	return r.Notes
}

func TestRepeatingARollbackChangesNothingAndDataFromUndoesIt(t *testing.T) {
	t.Parallel()
	s := updatedShop(t, newUnit)
	s.succeeds(s.rollBack(0))
	s.wantState(beforeUpdate)
	s.write()
	for _, from := range []int{0, 2} {
		if r, err := s.rollBack(from); err != nil || !r.Plan.Empty() {
			t.Fatalf("the repeat does something: %v\n%s", err, applytest.PlanText(t, r.Plan))
		}
	}
	s.succeeds(s.rollBack(3))
	s.wantState(afterUpdate)
	s.succeeds(s.rollBack(4))
	s.wantState("code 1, schema 1, [row000 row002]")
}

func TestAPlainRollbackLeavesTheDataAndNamesTheCommandForIt(t *testing.T) {
	t.Parallel()
	s := updatedShop(t, newUnit)
	r, err := s.run(apply.Options{Back: &revisions.Back{}})
	s.succeeds(r, err)
	says(t, r.Notes, "sets aside everything that was written since", "run: golem rollback --data]")
	s.wantState("code 1, schema 2, [row000 row001]")
	s.succeeds(s.rollBack(0))
	s.wantState(beforeUpdate)
}

func TestSeveralAttemptsAreListedAndNoneIsChosen(t *testing.T) {
	t.Parallel()
	s := newShop(t, newUnit)
	says(t, s.fails(s.update("2-"+halfway)), "run: golem rollback --data]")
	says(t, s.fails(s.update("2-"+halfway)), "run: golem rollback --data-from 2]")
	_, err := s.rollBack(0)
	says(t, err, "several attempts", "--data-from 2  today", "--data-from 3  today")
	s.succeeds(s.rollBack(2))
	s.wantState("code 1, schema 1, []")
}

func TestIfTheEarlierCodeFailsThePresentDataAndCodeReturn(t *testing.T) {
	t.Parallel()
	s := updatedShop(t, newUnit)
	s.WriteFile(t, catalog+"/c2/0/schema", "1-"+halfway)
	says(t, s.fails(s.rollBack(0)), "golem restored the data and the code from before it")
	s.wantState(afterUpdate)
	s.checkNothingIsLost()
}

func TestAProjectThatStaysOnItsNewImageRollsBackWithItsDataAndForwardAgain(t *testing.T) {
	t.Parallel()
	s := newShop(t, newProject)
	s.write()
	update := s.scrollOf("2")
	check := applytest.CommandCheck("false")
	check.Leaf, update.Leaves[0].Checks = update.Leaves[0].Path, append(update.Leaves[0].Checks, check)
	says(t, s.fails(s.run(apply.Options{Scroll: update})), "run: golem rollback --data]")
	s.write()
	s.wantState(afterUpdate)
	s.succeeds(s.rollBack(0))
	s.wantState(beforeUpdate)
	s.succeeds(s.rollBack(3))
	s.wantState(afterUpdate)
}

func TestAnUnattendedRunDoesNotRepeatAnUpdateThatWasRolledBackWithItsData(t *testing.T) {
	withEachService(t, func(t *testing.T, newService func(*shop) service) {
		for _, version := range []string{"2", "2-" + broken} {
			s := newShop(t, newService)
			s.write()
			if _, err := s.update(version); err != nil {
				t.Fatal(err)
			}
			s.succeeds(s.rollBack(0))
			r, err := s.run(apply.Options{Scroll: s.scrollOf(version), Unattended: true, NoRepeat: true})
			if err == nil && !r.Partial() {
				t.Errorf("the run has repeated %s", version)
			}
			s.wantState(beforeUpdate)
		}
	})
}

func TestNoCheckpointNeitherPlansNorMakesACopy(t *testing.T) {
	withEachService(t, func(t *testing.T, newService func(*shop) service) {
		s := newShop(t, newService)
		before, arrange := len(s.checkpoints()), s.Arrange
		s.Arrange = func(h *host.Host) {
			arrange(h)
			h.SkipsCheckpoints = true
		}
		r, err := s.update("2")
		s.succeeds(r, err)
		if made := len(s.checkpoints()) - before; made > 0 || len(r.Plan.Checkpoints) > 0 {
			t.Errorf("the run has planned %v, and made %d", r.Plan.Checkpoints, made)
		}
	})
}

func TestAnUpdateAfterDownAndPruneTakesACheckpoint(t *testing.T) {
	t.Parallel()
	s := newShop(t, newProject)
	s.write()
	docker := s.service.(project).docker
	docker.Run(nil, "docker", "rm", "--force", "shop-web-1")
	tags, _ := docker.Run(nil, "docker", "images")
	for line := range strings.Lines(tags.Out) {
		docker.Run(nil, "docker", "rmi", strings.Fields(line)[0])
	}
	r, err := s.update("2")
	s.succeeds(r, err)
	says(t, applytest.PlanText(t, r.Plan), "its container is gone; app:1 → app:2", "takes a checkpoint first")
	r, err = s.rollBack(0)
	s.succeeds(r, err)
	s.wantState(beforeUpdate)
}

func TestThePlanNamesALaterUpdateThatIsUndoneWithoutItsData(t *testing.T) {
	t.Parallel()
	const caveat = "also undoes the update of command:wiki, but leaves its data"
	s := updatedShop(t, newUnit)
	s.WriteFile(t, "/srv/wiki/pages", "")
	wiki := applytest.Command("wiki", "run", "migrate", "checkpoint", []any{"/srv/wiki"})
	s.succeeds(s.run(apply.Options{Scroll: applytest.Once(append(s.scrollOf("2").Leaves[0].Glyphs, wiki)...)}))
	planText := func() (text string) {
		_, err := s.run(apply.Options{Back: &revisions.Back{WithData: true, DataFrom: 2}, Approve: func(p *plan.Plan) (bool, error) {
			text = strings.Join(strings.Fields(applytest.PlanText(t, p)), " ")
			return false, nil
		}})
		if text == "" {
			t.Fatalf("there is no plan: %v", err)
		}
		return text
	}
	says(t, planText(), caveat, "first run: golem rollback --data-from 3")
	s.succeeds(s.rollBack(3))
	if text := planText(); strings.Contains(text, caveat) {
		t.Errorf("the plan warns of restored data: %s", text)
	}
}

func TestTheCommandThatUndoesARollbackNamesOneOfSeveralScrolls(t *testing.T) {
	t.Parallel()
	const undo = "golem rollback --data-from 3 --name run"
	s := updatedShop(t, newUnit)
	s.succeeds(s.Apply(applytest.Once(applytest.FileGlyph("/srv/other", "x")), "other"))
	report, err := s.run(apply.Options{Back: &revisions.Back{WithData: true}, Approve: func(p *plan.Plan) (bool, error) {
		says(t, strings.Join(strings.Fields(applytest.PlanText(t, p)), " "), undo)
		return true, nil
	}})
	s.succeeds(report, err)
	says(t, report.Notes, undo)
}

func TestThePlanSaysThatAMigrationCannotBeUndoneOnlyWithoutItsCheckpoint(t *testing.T) {
	t.Parallel()
	s := newShop(t, newUnit)
	planOfUpdate := func(version string) string {
		once := applytest.Command("once"+version, "run", "update-wiki", "checkpoint", []any{indexFile})
		r, err := s.run(apply.Options{Scroll: applytest.Once(append(s.scrollOf(version).Leaves[0].Glyphs, once)...)})
		s.succeeds(r, err)
		return strings.Join(strings.Fields(applytest.PlanText(t, r.Plan)), " ")
	}
	if text := planOfUpdate("2"); strings.Contains(text, "no undo") || strings.Count(text, "golem rollback --data undoes it") != 2 {
		t.Errorf("the plan does not name the way back for both commands: %s", text)
	}
	arrange := s.Arrange
	s.Arrange = func(h *host.Host) {
		arrange(h)
		h.SkipsCheckpoints = true
	}
	says(t, planOfUpdate("3"), "it has no undo: a rollback can only run it again", "it has no undo, so what it does stays")
}
