package apply

import (
	"errors"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/data/history"
	"golem/reconcilers/port"
)

// A checkpointSweeper deletes extra checkpoints during one run, and names each in the report. An error does not fail the run.
type checkpointSweeper struct {
	*Options
	report *Report
}

func (e *engine) sweeper() checkpointSweeper { return checkpointSweeper{&e.Options, e.report} }

// sweep calls remove with the extra checkpoints as they are now.
func (s checkpointSweeper) sweep(remove func(*history.Retention) error) {
	r, err := history.ReadRetention(s.Journal, checkpoint.StoreOn(s.Host))
	if err == nil {
		err = remove(r)
	}
	s.report.addDeletions(r.Deletions)
	if err != nil {
		s.report.Notes = append(s.report.Notes, "golem could not delete old checkpoints: "+port.Sentence(err))
	}
}

func (r *Report) addDeletions(sentences []string) {
	r.Deletions, r.Notes = append(r.Deletions, sentences...), append(r.Notes, sentences...)
}

// mayDeleteBeforePlan is false for a rollback, which may yet choose an extra checkpoint, and for a saved plan, which must
// change nothing if it is stale.
func (s checkpointSweeper) mayDeleteBeforePlan() bool { return s.Back == nil && s.Saved == nil }

// trimFullDisks runs before the plan, which may need room too.
func (s checkpointSweeper) trimFullDisks() {
	if s.mayDeleteBeforePlan() {
		s.sweep((*history.Retention).TrimFullDisks)
	}
}

// makeRoomForPlan is makeRoomAfter for the error of a plan, which may be nil.
func (s checkpointSweeper) makeRoomForPlan(failure error) bool {
	if refusal, isRefusal := errors.AsType[*history.PlanError](failure); isRefusal {
		failure = refusal.Lack
	}
	return s.mayDeleteBeforePlan() && s.makeRoomAfter(failure)
}

// trim runs after the commit.
func (s checkpointSweeper) trim() {
	s.sweep(func(r *history.Retention) error { return r.Trim(s.Now()) })
}

// makeRoomAfter reports whether it has deleted checkpoints that took the room which some failed work lacked.
func (s checkpointSweeper) makeRoomAfter(failure error) (hasDeleted bool) {
	if !history.LacksRoom(failure) {
		return false
	}
	s.sweep(func(r *history.Retention) (err error) {
		hasDeleted, err = r.MakeRoomAfter(failure)
		return err
	})
	return hasDeleted
}
