package apply

import (
	"golem/internal/datahistory"
	"golem/reconcilers/port"
)

// A checkpointSweeper deletes extra checkpoints during one run, and names each in the report. An error does not fail the run.
type checkpointSweeper struct {
	*Options
	report *Report
}

func (e *engine) sweeper() checkpointSweeper { return checkpointSweeper{&e.Options, e.report} }

// sweep calls remove with the extra checkpoints as they are now.
func (s checkpointSweeper) sweep(remove func(*datahistory.Retention) error) {
	r, err := datahistory.ReadRetention(s.Journal, s.Host)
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

// trimFullDisks runs before the plan, which may need room too. A rollback may yet choose an extra checkpoint, and a stale saved
// plan must change nothing, so both delete none.
func (s checkpointSweeper) trimFullDisks() {
	if s.Back == nil && s.Saved == nil {
		s.sweep((*datahistory.Retention).TrimFullDisks)
	}
}

// trim runs after the commit.
func (s checkpointSweeper) trim() {
	s.sweep(func(r *datahistory.Retention) error { return r.Trim(s.Now()) })
}

// makeRoomAfter reports whether it has deleted checkpoints that took the room which some failed work lacked.
func (s checkpointSweeper) makeRoomAfter(failure error) (hasDeleted bool) {
	if !datahistory.LacksRoom(failure) {
		return false
	}
	s.sweep(func(r *datahistory.Retention) (err error) {
		hasDeleted, err = r.MakeRoomAfter(failure)
		return err
	})
	return hasDeleted
}
