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
func (e *engine) shareWatch(policy scrolls.Policy) {
	if policy.OnExhaust != "keep" {
		e.w.Started, e.watch = &port.StartedUnits{}, sharedWatch{}
	}
}

// endSharedWatch makes reconcilers watch each unit at once again, as an undo needs.
func (e *engine) endSharedWatch() { e.w.Started, e.watch = nil, sharedWatch{} }

// noteStarted notes the time if a unit was started since the last call.
func (e *engine) noteStarted() {
	if s := e.w.Started; s != nil && s.Added != e.watch.added {
		e.watch.added, e.watch.since = s.Added, e.Now()
	}
}

// awaitStartedFor is awaitStarted if the glyph with this key may use the units.
func (e *engine) awaitStartedFor(ctx context.Context, leaf string, key scrolls.Key) error {
	if e.w.Started.Empty() {
		return nil
	}
	if kind := reconcilers.KindOf(key.Kind()); kind == nil || !kind.UsesServices {
		return nil
	}
	return e.awaitStarted(ctx, leaf)
}

// awaitStarted waits until the units that the leaf has started so far have stayed up. It starts a unit that goes down again, as
// often as the leaf's policy allows.
func (e *engine) awaitStarted(ctx context.Context, leaf string) error {
	if !e.w.Started.Empty() {
		defer e.progress.begin(Activity{Leaf: leaf})()
		var down port.StartedUnit
		tries, err := e.try(ctx, leaf, func() (_ scrolls.Key, err error) {
			if down.Unit != "" {
				e.watch.restarts++
				if err := e.startAgain(ctx, down); err != nil {
					return down.Key, err
				}
			}
			down, err = reconcilers.AwaitStarted(ctx, e.w, max(e.Now().Sub(e.watch.since), 0))
			return down.Key, err
		}, func(error) error { return nil })
		if r := e.report.at[leaf]; r != nil {
			r.tried(tries)
		}
		if err != nil {
			return &stepError{down.Key, err}
		}
	}
	for _, t := range e.watch.triggers {
		e.triggers.fired(t)
	}
	e.watch.triggers = nil
	return nil
}

func (e *engine) startAgain(ctx context.Context, u port.StartedUnit) error {
	defer e.writing()()
	defer e.noteStarted()
	return reconcilers.StartAgain(ctx, e.w, u)
}
