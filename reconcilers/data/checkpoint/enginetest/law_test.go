package enginetest

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/testkit/applytest"
)

// drawRun returns an update to a version, or a rollback with or without data.
func (s *shop) drawRun(t *rapid.T, version string) func() (*apply.Report, error) {
	switch run := rapid.SampledFrom([]string{"update", "update", "--data", "--data-from", "rollback"}).Draw(t, "run"); {
	case run == "update":
		return func() (*apply.Report, error) { return s.update(version) }
	case run == "--data-from" && len(s.checkpoints()) > 0:
		all := s.checkpoints()
		from := all[rapid.IntRange(0, len(all)-1).Draw(t, "checkpoint")].Revision
		return func() (*apply.Report, error) { return s.rollBack(from) }
	case run == "rollback":
		return func() (*apply.Report, error) { return s.run(apply.Options{Back: &revisions.Back{}}) }
	}
	return func() (*apply.Report, error) { return s.rollBack(0) }
}

// runWithKills kills a run and its recoveries at drawn steps, at most three times. In between, the host may reboot, and users write.
// It reports whether a kill has left the service down.
func (s *shop) runWithKills(t *rapid.T, run func() (*apply.Report, error)) (wasDown bool) {
	work := func() {
		r, err := run()
		if err != nil && !errors.As(err, new(*revisions.NoTargetError)) {
			t.Fatalf("the run ends with an error: %v", err)
		}
		t.Logf("%v %s %q: %s", err, r.Outcome, r.Notes, s.state())
	}
	for kills := 0; s.killedAt(rapid.IntRange(0, 90).Draw(t, "killed at")*min(1, 3-kills), work); kills++ {
		wasDown = wasDown || !s.isRunning()
		s.write()
		if rapid.Bool().Draw(t, "reboots") {
			s.reboot()
			s.write()
		}
		work = func() {
			r, err := s.recover()
			t.Logf("recover: %v %+v: %s", err, r, s.state()) // an undo cannot start a unit that refuses the data
		}
	}
	return wasDown
}

func TestLawNoWriteIsLostAndAVersionRunsThatCan(t *testing.T) {
	withEachService(t, func(t *testing.T, newService func(*shop) service) {
		applytest.TryLawIn(t, 6, func(t *rapid.T, met *struct{ displacesRows, diesWhileStopped bool }) {
			s := newShop(t, newService)
			for number := range rapid.IntRange(2, 7).Draw(t, "runs") {
				s.write()
				version := fmt.Sprint(number+2, rapid.SampledFrom([]string{"", "", "-" + strict, "-" + broken, "-" + halfway}).Draw(t, "flaw"))
				before, wasRunning, rows := s.version(), s.isRunning(), s.rows()
				wasDown := s.runWithKills(t, s.drawRun(t, version))
				s.checkNothingIsLost()
				isDisplaced := func(row string) bool { return !slices.Contains(s.rows(), row) }
				met.displacesRows = met.displacesRows || slices.ContainsFunc(rows, isDisplaced)
				mustRun := wasRunning && s.couldRun(before, version)
				met.diesWhileStopped = met.diesWhileStopped || (mustRun && wasDown)
				if mustRun && !s.isRunning() {
					t.Fatalf("the service could run, but does not: %s", s.state())
				}
				if s.isHeld() {
					t.Fatal("the service is still held")
				}
			}
		})
	})
}

// updatedShop has one row from before the update to version 2, and one from after it.
func updatedShop(t *testing.T, newService func(*shop) service) *shop {
	s := newShop(t, newService)
	s.write()
	s.mustUpdate("2")
	s.write()
	return s
}

const (
	beforeUpdate = "code 1, schema 1, [row000]"
	afterUpdate  = "code 2, schema 2, [row000 row001]"
)

// killEvery is the distance between the steps at which a test kills golem. A soak takes all steps.
const killEvery = 6

func TestARollbackThatIsKilledAtAnyStepEndsOnOneVersionWithItsData(t *testing.T) {
	withEachService(t, func(t *testing.T, newService func(*shop) service) {
		counted := updatedShop(t, newService)
		for _, step := range applytest.SomeOf(t, counted.countSteps(func() { counted.succeeds(counted.rollBack(0)) }), killEvery) {
			s := updatedShop(t, newService)
			if !s.killedAt(step, func() { s.succeeds(s.rollBack(0)) }) {
				t.Fatalf("the rollback has no step %d", step)
			}
			if step%2 == 0 {
				s.reboot()
			}
			if r, err := s.recover(); err != nil || r.NeedsAttention() {
				t.Fatalf("killed at %d, the recovery fails: %v %+v", step, err, r)
			}
			if state := s.state(); (state != beforeUpdate && state != afterUpdate) || !s.isRunning() || s.isHeld() {
				t.Fatalf("killed at %d, the shop has %s; it runs: %t", step, state, s.isRunning())
			}
			s.succeeds(s.rollBack(0))
			s.wantState(beforeUpdate)
			s.checkNothingIsLost()
			entries, _ := os.ReadDir(s.RootDir + "/etc/systemd/system")
			enablesUnit := func(e os.DirEntry) bool { return e.Name() == "multi-user.target.wants" }
			if left := slices.DeleteFunc(entries, enablesUnit); len(left) > 0 {
				t.Fatalf("killed at %d, golem leaves %v", step, left)
			}
		}
	})
}

func TestAnUpdateThatIsKilledAtAnyStepLeavesItsServiceRunningAndNamesTheWayBack(t *testing.T) {
	withEachService(t, func(t *testing.T, newService func(*shop) service) {
		counted := newShop(t, newService)
		for _, step := range applytest.SomeOf(t, counted.countSteps(func() { counted.mustUpdate("2") }), killEvery) {
			s := newShop(t, newService)
			s.write()
			if !s.killedAt(step, func() { s.mustUpdate("2") }) {
				t.Fatalf("the update has no step %d", step)
			}
			r, err := s.recover()
			if err != nil || !s.isRunning() {
				t.Fatalf("killed at %d, the service does not run: %v", step, err)
			}
			if isMigrated := s.read(schemaFile) != "1"; isMigrated {
				if r != nil && !strings.Contains(r.Sentence(), "run: golem rollback --data") {
					t.Fatalf("killed at %d, the recovery does not name the way back: %s", step, r.Sentence())
				}
				s.succeeds(s.rollBack(0))
			}
			s.wantState(beforeUpdate)
		}
	})
}
