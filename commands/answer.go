package commands

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/state"
)

// An answer to a run with --confirm-within is golem confirm, or golem recover --unconfirmed.

// answerWait is how long an answer waits for the lock, unless --lock-timeout says.
const answerWait = 30 * time.Second

// writeAnswer opens the journal for an answer to the run that waits now. It is an error if that run no longer
// waits once golem has the lock: the answer is not meant for another.
func (s *session) writeAnswer(ctx context.Context) (*state.Journal, error) {
	was, err := s.waiting()
	if err != nil {
		return nil, err
	}
	journal, err := s.openJournal(ctx)
	if locked, is := errors.AsType[*state.LockedError](err); is && !s.IsSet("lock-timeout") && worthWaiting(locked, was.Dead) {
		journal, err = s.openJournalWithin(ctx, answerWait)
	}
	if err != nil {
		return nil, err
	}
	now, err := journal.Outline()
	if err == nil && now.Pending != nil && now.Pending.Run == was.Pending.Run {
		return journal, nil
	}
	if err = errors.Join(err, journal.Close()); err != nil {
		return nil, err
	}
	if _, err := s.waiting(); err != nil {
		return nil, err
	}
	return nil, port.WithHint(s.Name+": another run is waiting for confirmation by now", "golem history shows what became of the first one")
}

// worthWaiting says whether an answer waits for the holder of the lock. That may be cron, or the run's own unit that looks
// at the time. It does not wait for a run that may still go on, whose rest could cut off whoever confirms it.
func worthWaiting(locked *state.LockedError, unfinished *state.Dead) bool {
	return unfinished == nil || locked.PID != 0 && locked.PID != unfinished.Run.PID
}

// waiting returns the journal's outline if a run waits for an answer, and is of the scroll that --name names. It neither
// makes a journal nor takes its lock.
func (s *session) waiting() (*state.Snapshot, error) {
	snap, err := s.outline()
	if err != nil {
		return nil, err
	}
	p, err := plan.ReadPending(snap.Pending)
	switch name := s.String("name"); {
	case err != nil:
		return nil, err
	case p == nil:
		return nil, s.reading(s.noneWaits)
	case name != "" && name != p.Lineage:
		return nil, fmt.Errorf("%s: a run of %s is waiting for confirmation, not one of %s", s.Name, p.Lineage, name)
	}
	return snap, nil
}

// noneWaits is the error that no run waits. It says so if the last one was rolled back.
func (s *session) noneWaits(r *state.Reader) error {
	all, err := r.Revisions(s.String("name"))
	if err != nil {
		return err
	}
	if len(all) == 0 || all[len(all)-1].Run.Command != state.CommandReturn {
		return apply.ErrNothingPending
	}
	rev := all[len(all)-1]
	return fmt.Errorf("%w; the last one was rolled back at %s, as %s@%d", apply.ErrNothingPending,
		rev.At.UTC().Format("2006-01-02T15:04:05Z"), rev.Lineage, rev.Number)
}
