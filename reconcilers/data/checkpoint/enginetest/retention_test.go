package enginetest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
)

func TestAfterAWeekTheCheckpointsOfTwoReleasesStayWithTheFirstAndNewestAttemptAndAllDisplacedData(t *testing.T) {
	t.Parallel()
	s := updatedShop(t, newUnit)
	s.succeeds(s.rollBack(0))
	for range 4 {
		s.clockShift += 8 * day
		s.fails(s.update("3-" + broken))
	}
	s.wantChoices("1 2 3 4 7")
	s.clockShift += 8 * day
	s.mustUpdate("4")
	s.wantChoices("2 3 4 7 8")
	s.mustUpdate("5")
	s.wantChoices("3 8 9")
}

func TestARestoreEndsARowOfFailedAttemptsSoTheRecommendedCheckpointStays(t *testing.T) {
	withEachService(t, func(t *testing.T, newService func(*shop) service) {
		s := newShop(t, newService)
		s.fails(s.update("2-" + halfway))
		s.succeeds(s.rollBack(0))
		s.write()
		var notes []string
		for _, version := range []string{"2-", "3-", "4-"} {
			s.clockShift += 8 * day
			notes = s.fails(s.update(version + halfway))
		}
		says(t, notes, "run: golem rollback --data-from 4]")
		s.succeeds(s.rollBack(4))
		s.wantState(beforeUpdate)
	})
}

func TestAFailedRestoreEndsNoRow(t *testing.T) {
	t.Parallel()
	s := newShop(t, newUnit)
	s.write()
	s.fails(s.update("2-" + halfway))
	s.fails(s.update("2-" + halfway))
	s.fails(s.rollBack(3))
	says(t, s.wayBack(), "golem rollback --data-from 2")
	says(t, s.fails(s.update("2-"+halfway)), "run: golem rollback --data-from 2]")
}

func TestACheckpointStaysForSevenDaysAndItsDeletionIsNamed(t *testing.T) {
	t.Parallel()
	s := updatedShop(t, newUnit)
	s.mustUpdate("3")
	s.clockShift = 7*day - time.Hour
	s.mustUpdate("4")
	s.wantChoices("1 2 3 4")
	s.clockShift += 2 * time.Hour
	r, err := s.update("5")
	s.succeeds(r, err)
	s.wantChoices("4 5")
	for revision := 1; revision <= 3; revision++ {
		says(t, r.Notes, fmt.Sprintf("Deleted the checkpoint c%d of command:migrate, from before run@%[1]d", revision))
	}
}

func TestARollbackDoesNotDeleteTheOldCheckpointThatItRecommends(t *testing.T) {
	t.Parallel()
	s := updatedShop(t, newUnit)
	s.mustUpdate("3")
	s.mustUpdate("4")
	s.clockShift = 8 * day
	r, err := s.run(apply.Options{Back: &revisions.Back{To: 1}})
	s.succeeds(r, err)
	says(t, r.Notes, "run: golem rollback --data-from 2]")
	s.succeeds(s.rollBack(2))
	s.wantState(beforeUpdate)
}

func TestAfterARollbackWithDataAWeekOfTheTimerDoesNotRepeatTheMigration(t *testing.T) {
	withEachService(t, func(t *testing.T, newService func(*shop) service) {
		for _, version := range []string{"2", "2-" + broken, "2-" + halfway} {
			s := newShop(t, newService)
			s.write()
			_, err := s.runTimer(version)
			s.must(err)
			s.succeeds(s.rollBack(0))
			for range 8 {
				s.clockShift += 23 * time.Hour
				if r, err := s.runTimer(version); err != nil || !r.IsOnlyBlocked() {
					t.Fatalf("the timer does not leave %s out: %v, %s", version, err, s.state())
				}
				s.wantState(beforeUpdate)
			}
			s.succeeds(s.runTimer("3"))
			s.wantState("code 3, schema 3, [row000]")
		}
	})
}

func TestAFailedUpdateDoesNotLetTheTimerRepeatAnEarlierMigrationThatWasRolledBack(t *testing.T) {
	t.Parallel()
	s := newShop(t, newUnit)
	_, err := s.runTimer("2-" + broken)
	s.must(err)
	s.succeeds(s.rollBack(0))
	if r, err := s.runTimer("1-" + broken); err != nil || !r.Partial() || r.IsOnlyBlocked() { // it migrates nothing
		t.Fatalf("the other update does not fail: %v, %s", err, s.state())
	}
	s.clockShift = day
	if r, err := s.runTimer("2-" + broken); err != nil || !r.IsOnlyBlocked() {
		t.Fatalf("the timer does not leave the update out: %v, %s", err, s.state())
	}
}

func TestTheTimerDoesNotRepeatAKilledMigrationThatWasRolledBackWithItsData(t *testing.T) {
	t.Parallel()
	s := newShop(t, newUnit)
	s.write()
	arrange := s.Arrange
	s.Arrange = func(h *host.Host) {
		arrange(h)
		exec := h.Exec
		h.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			if s.read(schemaFile) == "2" {
				panic(applytest.Death{})
			}
			return exec(ctx, c)
		}
	}
	if !applytest.Dies(func() { s.succeeds(s.runTimer("2")) }) {
		t.Fatal("the update runs no program after its migration")
	}
	s.Arrange = arrange
	s.succeeds(s.rollBack(0))
	s.clockShift = day
	if r, err := s.runTimer("2"); err != nil || !r.IsOnlyBlocked() {
		t.Fatalf("the timer does not leave the update out: %v, %s", err, s.state())
	}
	s.succeeds(s.runTimer("3"))
}

func TestAfterAFailedMigrationStatusAndAPlainRollbackNameTheWayBack(t *testing.T) {
	t.Parallel()
	s := updatedShop(t, newUnit)
	if command := s.wayBack(); command != "" {
		t.Errorf("a good release has the way back %s", command)
	}
	s.fails(s.update("3-" + halfway))
	says(t, s.wayBack()+".", "golem rollback --data.")
	r, err := s.run(apply.Options{Back: &revisions.Back{}})
	s.must(err)
	says(t, r.Notes, "run: golem rollback --data]")
	s.succeeds(s.rollBack(0))
	if command := s.wayBack(); command != "" {
		t.Errorf("restored data has the way back %s", command)
	}
}
