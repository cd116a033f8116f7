package apply

import (
	"context"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A unitWatch is one waiting period in which all units that a leaf started must stay up (ADR 0060). The units are in
// World.Started.
type unitWatch struct {
	startCount int            // the value of StartedUnits.Added at lastStart
	lastStart  time.Time      // when the latest unit was started
	triggers   []plan.Trigger // fired triggers, which stay due until their units have stayed up
	restarts   int            // counts the units that were started again
}

// beginUnitWatch lets the leaf continue while its started units are watched. A leaf with on_exhaust = "keep" waits for
// each unit instead, because changes made after a failing unit would be kept.
func (x *executor) beginUnitWatch(policy scrolls.Policy) {
	if policy.OnExhaust != "keep" {
		x.world.Started, x.watch = &port.StartedUnits{}, unitWatch{}
	}
}

// endUnitWatch makes reconcilers wait for each unit that they start again, as an undo requires.
func (x *executor) endUnitWatch() { x.world.Started, x.watch = nil, unitWatch{} }

// recordUnitStart restarts the waiting period if a unit was started since the last call.
func (x *executor) recordUnitStart() {
	if s := x.world.Started; s != nil && s.Added != x.watch.startCount {
		x.watch.startCount, x.watch.lastStart = s.Added, x.record.now()
	}
}

// awaitUnitsIfUsed calls awaitUnits if the glyph with this key may use running services.
func (x *executor) awaitUnitsIfUsed(ctx context.Context, leaf string, key scrolls.Key) error {
	if x.world.Started.Empty() {
		return nil
	}
	if kind := reconcilers.KindOf(key.Kind()); kind == nil || !kind.UsesServices {
		return nil
	}
	return x.awaitUnits(ctx, leaf)
}

// awaitUnits waits until the units that the leaf has started have stayed up long enough. It restarts a unit that goes
// down, as often as the leaf's policy allows.
func (x *executor) awaitUnits(ctx context.Context, leaf string) error {
	if !x.world.Started.Empty() {
		defer x.events.beginActivity(Activity{Leaf: leaf})()
		var down port.StartedUnit
		tries, err := x.retrier.run(ctx, leaf, func() (_ scrolls.Key, err error) {
			if down.Unit != "" {
				x.watch.restarts++
				if err := x.restartUnit(ctx, down); err != nil {
					return down.Key, err
				}
			}
			down, err = reconcilers.AwaitStarted(ctx, x.world, max(x.record.now().Sub(x.watch.lastStart), 0))
			return down.Key, err
		}, func(error) error { return nil })
		if r := x.report.leafByPath[leaf]; r != nil {
			r.recordAttempts(tries)
		}
		if err != nil {
			return &stepError{down.Key, err}
		}
	}
	for _, t := range x.watch.triggers {
		x.triggers.markFired(t)
	}
	x.watch.triggers = nil
	return nil
}

func (x *executor) restartUnit(ctx context.Context, u port.StartedUnit) error {
	defer x.beginHostWrite()()
	defer x.recordUnitStart()
	return reconcilers.StartAgain(ctx, x.world, u)
}
