package interlock

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golem/internal/flock"
	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
)

const (
	// maxWait limits the time that one command waits for runs, in all.
	maxWait = time.Hour
	// maxInterrupts is the number of interrupts at which a backup gives up. A rollback by --on interrupts twice.
	maxInterrupts = 5
	// askInterval is the pause between two looks at the runs, each of which may start programs.
	askInterval = time.Second
)

// ErrGaveWay means that a command must call Lock.StepAside, and then begin again.
var ErrGaveWay = errors.New("a run of golem goes first")

// A Lock gives one command of `golem restic` the state directory, and lets it exclude runs.
type Lock struct {
	signals *signals
	say     func(text string)
	// isAwaitedBy reports whether one of some runs waits for this process. Tests replace both functions.
	isAwaitedBy    func(ctx context.Context, runs []int) bool
	isShuttingDown func(ctx context.Context) bool

	waited     time.Duration
	interrupts int
}

// Open returns the lock of a state directory, which is not yet acquired. say gets the reason for each wait.
func Open(h *host.Host, stateDir string, say func(text string)) (*Lock, error) {
	s, err := openSignals(stateDir)
	if err != nil {
		return nil, err
	}
	return &Lock{
		signals: s, say: say,
		isAwaitedBy:    func(ctx context.Context, runs []int) bool { return isAwaitedBy(ctx, h, runs) },
		isShuttingDown: func(ctx context.Context) bool { return isShuttingDown(ctx, h) },
	}, nil
}

// Close releases the lock.
func (l *Lock) Close() error { return l.signals.close() }

// Acquire waits until no other command has the state directory. No command waits for a run while it has that directory.
// With interrupts set, Acquire ends a backup's phase that has lasted ten minutes, as a run does.
func (l *Lock) Acquire(ctx context.Context, interrupts bool) (err error) {
	defer func() { err = errors.Join(err, l.signals.lower(interruptSignal)) }()
	for attempt, free := 0, time.Now(); ; attempt++ {
		if err := flock.Try(l.signals.dir); !errors.Is(err, flock.ErrHeld) {
			return host.Wrap(err, "lock", l.signals.dir.Name())
		}
		if attempt == 2 { // the lock of a Look is gone by now
			l.say("Waiting for a running backup or restore")
		}
		if !l.signals.isRaised(phaseSignal) {
			free = time.Now()
		} else if interrupts && time.Since(free) >= patience {
			err = l.signals.raise(interruptSignal)
		}
		if err := errors.Join(err, sleep(ctx, pollInterval)); err != nil {
			return err
		}
	}
}

// StepAside unlocks the state directory, which a step of the run may need. It returns when no run is at work, when a run
// waits for this process, or after maxWait. Call Acquire next.
func (l *Lock) StepAside(ctx context.Context) error {
	if err := errors.Join(l.signals.raise(asideSignal), flock.Unlock(l.signals.dir)); err != nil {
		return err
	}
	if runs := l.signals.raisedBy(runSignal); len(runs) > 0 {
		l.say(fmt.Sprintf("Waiting for a run of golem (process %d)", runs[0]))
	}
	for ; l.waited < maxWait; l.waited += askInterval {
		if err := sleep(ctx, askInterval); err != nil {
			return err
		}
		runs := l.signals.raisedBy(runSignal)
		if len(runs) > 0 && l.isAwaitedBy(ctx, runs) {
			return nil
		}
		if len(runs) == 0 && !l.signals.isRaised(interruptSignal) && !l.isShuttingDown(ctx) {
			return nil
		}
	}
	return nil // the next phase fails, and the command can then record that
}

// Phase calls work while no run changes the host. It returns ErrGaveWay if a run is at work, or interrupts the phase.
// An interrupt ends the context of work, which must then start its units and return an error.
func (l *Lock) Phase(ctx context.Context, work func(context.Context) error) (err error) {
	isPartOfRun, err := l.enter(ctx, phaseSignal)
	if err != nil {
		return err
	}
	if isPartOfRun {
		return work(ctx)
	}
	phase, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for sleep(phase, pollInterval) == nil {
			if l.signals.isRaised(interruptSignal) {
				cancel(ErrGaveWay)
			}
		}
	})
	err = work(phase)
	cancel(nil)
	watcher.Wait()
	if err != nil && ctx.Err() == nil && errors.Is(context.Cause(phase), ErrGaveWay) {
		err = ErrGaveWay
		if l.interrupts++; l.interrupts >= maxInterrupts {
			err = fmt.Errorf("runs of golem have interrupted it %d times", l.interrupts)
		}
	}
	return errors.Join(err, l.signals.lower(phaseSignal))
}

// Restore calls work as a run of its own, which nothing interrupts. It returns ErrGaveWay if another run is at work.
func (l *Lock) Restore(ctx context.Context, work func() error) error {
	if _, err := l.enter(ctx, restoreSignal); err != nil {
		return err
	}
	return errors.Join(work(), l.signals.lower(restoreSignal))
}

// enter raises a signal if no run is at work. If a run waits for this process, it raises none: that run excludes the others.
func (l *Lock) enter(ctx context.Context, sig signal) (isPartOfRun bool, err error) {
	// A container that stops after a run with --reboot would stay down.
	isFree := !l.signals.isRaised(runSignal) && !l.isShuttingDown(ctx)
	if isFree {
		if err := l.signals.raise(sig); err != nil || !l.signals.isRaised(runSignal) {
			return false, err
		}
		if err := l.signals.lower(sig); err != nil {
			return false, err
		}
	}
	switch runs := l.signals.raisedBy(runSignal); {
	case len(runs) > 0 && l.isAwaitedBy(ctx, runs):
		return true, nil
	case l.waited < maxWait:
		return false, ErrGaveWay
	case len(runs) > 0:
		return false, fmt.Errorf(`a run of golem (process %d) has not ended within an hour; it may be waiting for a "yes"`, runs[0])
	}
	return false, errors.New("the host is shutting down")
}

// A Status describes the commands and runs that are at work, as another process sees them.
type Status struct {
	// IsBusy is true while a command has the state directory, or has stepped aside for a run.
	IsBusy bool
	// IsInPhase is true while a backup dumps or has units stopped, and IsRestoring during a restore by hand.
	IsInPhase, IsRestoring bool
	// RunBegan is the start of the run that has started this process; zero if there is none.
	RunBegan time.Time
}

// Look returns the Status of a state directory, without waiting.
func Look(stateDir string) (status Status) {
	s, err := openSignals(stateDir)
	if err != nil {
		return status // no command has ever run
	}
	defer s.close() //nolint:errcheck // the exit releases the lock, too
	isLocked := errors.Is(flock.TryShared(s.dir), flock.ErrHeld)
	status.IsBusy = isLocked || s.isRaised(asideSignal)
	status.IsInPhase, status.IsRestoring = s.isRaised(phaseSignal), s.isRaised(restoreSignal)
	for _, run := range s.raisedBy(runSignal) {
		if slices.Contains(proc.Ancestors(s.pid), run) {
			const inaccuracy = 40 * time.Millisecond // of proc.Start; an outcome from just before the run must count
			status.RunBegan = proc.Start(run).Add(inaccuracy)
		}
	}
	return status
}
