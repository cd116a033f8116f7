package apply

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"golem/apply/overlap"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A scheduler runs the open leaves in turns, as package overlap decides (docs/design/services.md). Each open leaf is a coroutine that
// gives way only in the methods of waits.go, so only one leaf runs at a time, and never in the middle of a step.
type scheduler struct {
	host    *host.Host
	events  *emitter
	open    overlap.Leaves
	tasks   []*task // in source order
	current *task   // nil if no leaf runs, or if one runs alone
	err     error   // the first error that a task has returned

	clock func() time.Time
	began time.Time
}

// A task is the coroutine of an open leaf.
type task struct {
	*overlap.Leaf
	path  string
	world *port.World
	// enter gives the executor this leaf's state. The result takes it away again.
	enter      func() (leave func(hasEnded bool))
	activities []*Activity

	next  func() (struct{}, bool)
	yield func(struct{}) bool
	stop  func()

	interruptErr func() error       // the Err method of the present wait's context
	units        []port.StartedUnit // the units of the present watch
	down         port.DownUnit      // the latest answer about those units
	listensAgain bool
	isUndoing    bool
}

func newScheduler(h *host.Host, events *emitter, clock func() time.Time) *scheduler {
	return &scheduler{host: h, events: events, clock: clock, began: clock()}
}

func (s *scheduler) now() time.Duration { return s.clock().Sub(s.began) }

// errAbandoned is the panic that unwinds a task after another panic has ended the run.
var errAbandoned = errors.New("the run has ended")

// begin opens a leaf, and runs it until it has to wait.
func (s *scheduler) begin(t *task, f overlap.Footprint, run func() error) {
	t.Leaf, s.tasks = s.open.Begin(f), append(s.tasks, t)
	t.next, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		t.yield = yield
		err := run()
		s.err = cmp.Or(s.err, err)
	})
	s.resume(t)
}

// resume runs a task until it waits again, or ends.
func (s *scheduler) resume(t *task) {
	leave, outer := t.enter(), s.events.swapActivities(t.activities)
	s.current = t
	_, isOpen := t.next()
	s.current, t.activities = nil, s.events.swapActivities(outer)
	leave(!isOpen)
	if !isOpen {
		s.open.End(t.Leaf)
		s.tasks = slices.DeleteFunc(s.tasks, func(other *task) bool { return other == t })
	}
}

// suspend gives way until the running task's wait is over, or ctx is cancelled.
func (s *scheduler) suspend(ctx context.Context) error {
	t := s.current
	t.interruptErr = ctx.Err
	if !t.yield(struct{}{}) {
		panic(errAbandoned)
	}
	t.Continue()
	return ctx.Err()
}

// abandon releases the coroutines of the open leaves, without another step. Only a panic leaves any open.
func (s *scheduler) abandon() {
	for _, t := range s.tasks {
		func() {
			defer func() { _ = recover() }() // errAbandoned, or a consequence of the panic that is under way
			t.stop()
		}()
	}
}

// finish runs the open leaves to their ends. An error comes from the journal.
func (s *scheduler) finish(ctx context.Context) error {
	s.runUntil(ctx, s.open.IsEmpty)
	return s.err
}

// runUntil runs the open leaves until they all wait and isDone reports true, or until none is open. After an interrupt,
// the newest leaf is undone first.
func (s *scheduler) runUntil(ctx context.Context, isDone func() bool) {
	for !s.open.IsEmpty() {
		if t := s.newestInterrupted(ctx); t != nil {
			s.resume(t)
			continue
		}
		switch step := s.open.Next(s.now()); {
		case step.Resume != nil:
			s.resume(s.tasks[slices.IndexFunc(s.tasks, func(t *task) bool { return t.Leaf == step.Resume })])
		case step.Look != nil:
			s.look(context.WithoutCancel(ctx), step.Look)
		case isDone():
			return
		default:
			s.sleepUntil(ctx, step.WakeAt)
		}
	}
}

func (s *scheduler) newestInterrupted(ctx context.Context) *task {
	if ctx.Err() == nil {
		return nil
	}
	for _, t := range slices.Backward(s.tasks) {
		if t.interruptErr() != nil {
			return t
		}
	}
	return nil
}

// showOldest shows the activity of the leaf that ends next, until end is called.
func (s *scheduler) showOldest() (end func()) {
	t := s.tasks[0]
	outer := s.events.swapActivities(t.activities)
	return func() { t.activities = s.events.swapActivities(outer) }
}

// look asks systemd once about the units of the given leaves, which are in source order.
func (s *scheduler) look(ctx context.Context, leaves []*overlap.Leaf) {
	defer s.showOldest()()
	var watching []*task
	var groups [][]port.StartedUnit
	for _, t := range s.tasks {
		if len(watching) < len(leaves) && t.Leaf == leaves[len(watching)] {
			watching, groups = append(watching, t), append(groups, t.units)
		}
	}
	began, isDown := s.now(), map[*overlap.Leaf]bool{}
	for i, down := range lookAtUnits(ctx, watching[0].world, groups...) {
		watching[i].down, isDown[watching[i].Leaf] = down, down.Err != nil
	}
	s.open.Looked(began, s.now(), func(l *overlap.Leaf) bool { return isDown[l] })
}

// sleepUntil sleeps until a time, or until the run is interrupted. The watch of an undo outlasts an interrupt.
func (s *scheduler) sleepUntil(ctx context.Context, at time.Duration) {
	defer s.showOldest()()
	if ctx.Err() != nil {
		ctx = context.WithoutCancel(ctx)
	}
	if s.host.Wait(ctx, max(at-s.now(), 0)) == nil {
		s.began = s.began.Add(-max(at-s.now(), 0)) // the sleep counts in full, even if the clock has not followed it
	}
}
