package apply

import (
	"context"
	"time"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/verify/effect"
)

// These are the waits of a leaf or an undo. For an open leaf, the others run meanwhile. For a leaf that runs alone, and
// in a recovery, they simply block, or do nothing.

// sleep waits for a time.
func (s *scheduler) sleep(ctx context.Context, d time.Duration) error {
	if s.current == nil {
		return s.host.Wait(ctx, d)
	}
	s.current.Pause(s.now() + d)
	return s.suspend(ctx)
}

// awaitRetry waits for the next attempt after a failure. It returns the time by which earlier leaves prolonged the delay.
func (s *scheduler) awaitRetry(ctx context.Context, delay time.Duration) (heldUp time.Duration, err error) {
	s.recordFailure()
	if s.current == nil || s.current.isUndoing {
		return 0, s.sleep(ctx, delay)
	}
	due := s.now() + delay
	s.current.Retry(due)
	err = s.suspend(ctx)
	return max(s.now()-due, 0), err
}

// recordFailure makes the leaves that have not begun go one at a time.
func (s *scheduler) recordFailure() {
	if s.current == nil {
		s.open.RecordFailure()
	} else {
		s.current.Fail()
	}
}

// beginUndo records that the running leaf has failed for good. Call the result once its changes are undone.
func (s *scheduler) beginUndo() (undone func()) {
	s.recordFailure()
	t := s.current
	if t == nil {
		return func() {}
	}
	t.isUndoing = true
	return func() { t.RecordUndo(s.now()) }
}

// awaitStarted verifies that the units in w.Started stay up for w.UpTime, minus the time already waited. If a unit stops,
// it returns that unit and an error.
func (s *scheduler) awaitStarted(ctx context.Context, w *port.World, waited time.Duration) (port.StartedUnit, error) {
	t := s.current
	if t == nil {
		return awaitStarted(ctx, w, waited)
	}
	if waited < w.UpTime {
		defer systemd.System.AnnounceWatch(w, w.Started.Units)()
	}
	t.units, t.down = w.Started.Units, port.DownUnit{}
	waited, err := systemd.System.AwaitSettled(ctx, w, t.units, waited, s.sleep)
	if err != nil {
		return t.units[0], err
	}
	t.Watch(s.now()-waited, w.UpTime)
	if err := s.suspend(ctx); err != nil {
		return t.units[0], err
	}
	if t.down.Err == nil {
		w.Started.Units = nil
	}
	return t.down.Unit, t.down.Err
}

// awaitServers gives the running leaf's servers some time to listen again wherever they did before. If one does not, the
// leaf never shares its watch: the server may be broken, and its undo needs those ports.
func (s *scheduler) awaitServers(ctx context.Context, upTime time.Duration) {
	const firstPause, longestPause, longestWait = 10 * time.Millisecond, 80 * time.Millisecond, 3 * time.Second
	t := s.current
	if t == nil {
		return
	}
	deadline := s.now() + min(upTime, longestWait)
	for _, before := range t.Servers {
		for pause := firstPause; before.Listens(); pause = min(2*pause, longestPause) {
			server := effect.ServerOf(s.host, before.Unit)
			if server.Replaces(before) {
				break
			}
			if server.IsDown || s.now() >= deadline || s.sleep(ctx, pause) != nil {
				return
			}
		}
	}
	t.listensAgain = true
}

// mayShare reports whether the running leaf is open, and its servers listen again.
func (s *scheduler) mayShare() bool { return s.current != nil && s.current.listensAgain }

// share lets the next leaf begin during the running leaf's next wait.
func (s *scheduler) share() {
	if s.mayShare() {
		s.current.Share()
	}
}

// awaitTurn waits until all earlier leaves have ended.
func (s *scheduler) awaitTurn(ctx context.Context) error {
	t := s.current
	if t == nil {
		return nil
	}
	t.AwaitTurn()
	if s.open.Oldest() == t.Leaf {
		t.Continue()
		return nil
	}
	defer s.events.beginActivity(Activity{Leaf: t.path})()
	if ctx.Err() == nil {
		defer s.host.Waiting("for the leaf " + plan.LeafName(s.tasks[0].path))()
	}
	return s.suspend(ctx)
}

// sinceEarlierUndo returns the time since an earlier leaf was undone, if that happened while the running leaf was open.
func (s *scheduler) sinceEarlierUndo() (time.Duration, bool) {
	if s.current == nil {
		return 0, false
	}
	at, exists := s.current.EarlierUndo()
	return s.now() - at, exists
}
