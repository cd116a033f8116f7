package enginetest

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/reconcilers/suite/applytest"
)

// drawRun returns an update, or a rollback with or without data.
func (s *shop) drawRun(t *rapid.T, version int) func() (*apply.Report, error) {
	switch rapid.SampledFrom([]string{"update", "update", "--data", "--data-from", "rollback"}).Draw(t, "run") {
	case "update":
		flaw := rapid.SampledFrom([]string{"", "", " " + strict, " " + broken, " " + halfway}).Draw(t, "flaw")
		return func() (*apply.Report, error) { return s.update(fmt.Sprint(version, flaw)) }
	case "--data":
		return func() (*apply.Report, error) { return s.rollBack(0) }
	case "--data-from":
		from := rapid.SampledFrom(s.checkpoints()).Draw(t, "checkpoint").Revision
		return func() (*apply.Report, error) { return s.rollBack(from) }
	}
	return func() (*apply.Report, error) { return s.run(apply.Options{Back: &apply.Back{}}) }
}

func TestLawNoWriteIsLostAndNoServiceSeesPartialData(t *testing.T) {
	applytest.TryLaw(t, 6, func(t *rapid.T) {
		s := newShop(t)
		for version := range rapid.IntRange(2, 7).Draw(t, "runs") {
			s.write()
			wasRunning, run := s.isRunning(), s.drawRun(t, version+2)
			work := func() {
				r, err := run()
				if err != nil && !errors.As(err, new(*apply.NoTargetError)) {
					t.Fatalf("the run ends with an error: %v", err)
				}
				t.Logf("%v %s %q: %s", err, r.Outcome, r.Notes, s.state())
			}
			for kills := 0; s.killedAt(rapid.IntRange(0, 90).Draw(t, "killed at")*min(1, 3-kills), work); kills++ { // at most three
				s.write()
				if rapid.Bool().Draw(t, "reboots") {
					s.reboot()
					s.write()
				}
				work = func() {
					r, err := s.recover()
					if err != nil {
						t.Logf("recover: %v", err) // the undo cannot start a version that refuses the data
					} else if r != nil {
						t.Logf("%s: %s", r.Sentence(), s.state())
					}
				}
			}
			s.checkNothingIsLost()
			if wasRunning && s.canRun() && !s.isRunning() {
				t.Fatalf("the service could run, but does not: %s", s.state())
			}
			if s.isHeld() {
				t.Fatal("the service is still held")
			}
		}
	})
}

// updatedShop has one row from before the update to version 2, and one from after it.
func updatedShop(t *testing.T) *shop {
	s := newShop(t)
	s.write()
	s.mustUpdate("2")
	s.write()
	return s
}

const (
	beforeUpdate = "code 1, schema 1, [row000]"
	afterUpdate  = "code 2, schema 2, [row000 row001]"
)

func TestARollbackThatIsKilledAtAnyStepEndsOnOneVersionWithItsData(t *testing.T) {
	t.Parallel()
	counted := updatedShop(t)
	steps := counted.countSteps(func() { counted.succeeds(counted.rollBack(0)) })
	for _, step := range applytest.SomeOf(t, steps, 5) {
		s := updatedShop(t)
		if !s.killedAt(step, func() { s.succeeds(s.rollBack(0)) }) {
			t.Fatalf("the rollback has no step %d", step)
		}
		if step%2 == 0 {
			s.reboot()
		}
		if r, err := s.recover(); err != nil || r.NeedsAttention() {
			t.Fatalf("killed at %d, the recovery fails: %v %+v", step, err, r)
		}
		if state := s.state(); (state != beforeUpdate && state != afterUpdate) || !s.isRunning() {
			t.Fatalf("killed at %d, the shop has %s, and is %s", step, state, s.Active(unit))
		}
		s.succeeds(s.rollBack(0))
		s.wantState(beforeUpdate)
		s.checkNothingIsLost()
		if entries, _ := os.ReadDir(s.RootDir + "/etc/systemd/system"); len(entries) > 0 {
			t.Fatalf("killed at %d, golem leaves %v", step, entries)
		}
	}
}

func TestAnUpdateThatIsKilledAtAnyStepLeavesItsServiceRunning(t *testing.T) {
	t.Parallel()
	counted := newShop(t)
	for _, step := range applytest.SomeOf(t, counted.countSteps(func() { counted.mustUpdate("2") }), 5) {
		s := newShop(t)
		s.write()
		if !s.killedAt(step, func() { s.mustUpdate("2") }) {
			t.Fatalf("the update has no step %d", step)
		}
		r, err := s.recover()
		if err != nil || !s.isRunning() {
			t.Fatalf("killed at %d, the service is %s: %v", step, s.Active(unit), err)
		}
		if s.state() == "code 1, schema 2, [row000]" && !strings.Contains(r.Sentence(), "run: golem rollback --data") {
			t.Fatalf("killed at %d, the recovery does not name the way back: %s", step, r.Sentence())
		}
		if s.read(schemaFile) != "1" {
			s.succeeds(s.rollBack(0))
		}
		s.wantState(beforeUpdate)
	}
}
