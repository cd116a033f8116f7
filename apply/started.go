package apply

import (
	"context"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A sharedWatch is the time in which all units that a leaf started must stay up (ADR 0060). The units are in World.Started.
type sharedWatch struct {
	added    int            // StartedUnits.Added, when since was set
	since    time.Time      // when the latest unit was started
	triggers []plan.Trigger // that fired, and stay due until their units have stayed up
	restarts int            // counts the units that were started again
}

// shareWatch lets the leaf go on while its units are watched. A leaf that keeps its changes watches each unit at once, because
// changes after a unit that fails would stay.
func (x *executor) shareWatch(policy scrolls.Policy) {
	if policy.OnExhaust != "keep" {
		x.w.Started, x.watch = &port.StartedUnits{}, sharedWatch{}
	}
}

// endSharedWatch makes reconcilers watch each unit at once again, as an undo needs.
func (x *executor) endSharedWatch() { x.w.Started, x.watch = nil, sharedWatch{} }

// noteStarted notes the time if a unit was started since the last call.
func (x *executor) noteStarted() {
	if s := x.w.Started; s != nil && s.Added != x.watch.added {
		x.watch.added, x.watch.since = s.Added, x.record.now()
	}
}

// awaitStartedFor is awaitStarted if the glyph with this key may use the units.
func (x *executor) awaitStartedFor(ctx context.Context, leaf string, key scrolls.Key) error {
	if x.w.Started.Empty() {
		return nil
	}
	if kind := reconcilers.KindOf(key.Kind()); kind == nil || !kind.UsesServices {
		return nil
	}
	return x.awaitStarted(ctx, leaf)
}

// awaitStarted waits until the units that the leaf has started so far have stayed up. It starts a unit that goes down again, as
// often as the leaf's policy allows.
func (x *executor) awaitStarted(ctx context.Context, leaf string) error {
	if !x.w.Started.Empty() {
		defer x.events.begin(Activity{Leaf: leaf})()
		var down port.StartedUnit
		tries, err := x.retrier.try(ctx, leaf, func() (_ scrolls.Key, err error) {
			if down.Unit != "" {
				x.watch.restarts++
				if err := x.startAgain(ctx, down); err != nil {
					return down.Key, err
				}
			}
			down, err = reconcilers.AwaitStarted(ctx, x.w, max(x.record.now().Sub(x.watch.since), 0))
			return down.Key, err
		}, func(error) error { return nil })
		if r := x.report.at[leaf]; r != nil {
			r.tried(tries)
		}
		if err != nil {
			return &stepError{down.Key, err}
		}
	}
	for _, t := range x.watch.triggers {
		x.triggers.fired(t)
	}
	x.watch.triggers = nil
	return nil
}

func (x *executor) startAgain(ctx context.Context, u port.StartedUnit) error {
	defer x.writing()()
	defer x.noteStarted()
	return reconcilers.StartAgain(ctx, x.w, u)
}
