package apply

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/checks"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// runChecks runs a leaf's due checks, and waits until the units that it started have stayed up. If a unit had to be
// restarted meanwhile, the checks that had already passed run again.
func (x *executor) runChecks(ctx context.Context, leaf string) error {
	var early []plan.Check // checks that passed while units were still starting
	restarts := x.watch.restarts
	for _, c := range x.plan.ChecksOf(leaf) {
		id := dueID{leaf, c.Name()}
		if c.Left || !x.triggers.isDue(id) {
			continue
		}
		if !c.Skipped && x.guard.canFailLeaf(c) {
			if err := x.runCheck(ctx, leaf, c); err != nil {
				return err
			}
			if x.report.leaf(leaf).passedChecks++; !x.world.Started.Empty() {
				early = append(early, c)
			}
		}
		x.triggers.clearDue(id)
	}
	if err := x.awaitUnits(ctx, leaf); err != nil || x.watch.restarts == restarts {
		return err
	}
	for _, c := range early {
		if err := x.runCheck(ctx, leaf, c); err != nil {
			return err
		}
	}
	return nil
}

// canFailLeaf reports whether a failure of c fails its leaf, which is always true of an ordinary check. A check with
// monitor = true must have passed before the run, on_worse must differ from "ignore", and its leaf must be the only one
// that changes the host (a later leaf might make the check pass).
func (g *healthGuard) canFailLeaf(c plan.Check) bool {
	if !checks.IsMonitor(c.Glyph) {
		return true
	}
	return g.onWorse() != ignoreWorse && g.isOnlyChangingLeaf(c.Leaf) &&
		slices.ContainsFunc(g.baseline.Before.Checks, func(passed appliedCheck) bool { return passed.equals(c.Glyph) })
}

// runCheck runs a check, with retries. After a failed attempt it waits for the leaf's units first: a service may need
// that time to answer, and a unit's error is more helpful than the check's.
func (x *executor) runCheck(ctx context.Context, leaf string, c plan.Check) error {
	// Wait for the started units first if the check gets only one attempt. Do the same for monitor = true, because a
	// service's old workers could pass the check just after a reload.
	if x.retrier.policy.MaxAttempts == 1 || checks.IsMonitor(c.Glyph) {
		if err := x.awaitUnits(ctx, leaf); err != nil {
			return err
		}
	}
	text, description := checks.Text(c.Glyph), checks.Description(c.Glyph)
	x.events.emit(Event{Type: "checking", Leaf: leaf, Message: text, Description: description})
	defer x.events.beginActivity(Activity{Leaf: leaf, What: "check " + cmp.Or(description, text)})()
	var unitErr error
	err := x.retry(ctx, leaf, "", func() error {
		err := checks.Run(ctx, x.world, c.Glyph)
		if err == nil {
			x.guard.cached.passed = append(x.guard.cached.passed, c.Glyph)
			return nil
		}
		if !x.world.Started.Empty() {
			err = &notReadyError{err}
		}
		if unitErr = x.awaitUnits(ctx, leaf); unitErr != nil {
			return nil // stop retrying; unitErr is returned below
		}
		return err
	})
	return cmp.Or(unitErr, err)
}

// A notReadyError is the failure of a check while the leaf's units were still starting.
type notReadyError struct{ error }

func (e *notReadyError) Unwrap() error { return e.error }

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

// endUnitWatch stops watching started units as a group. Reconcilers then wait for each unit, as an undo requires.
func (x *executor) endUnitWatch() { x.world.Started, x.watch = nil, unitWatch{} }

// recordUnitStart sets watch.lastStart to now if a unit was started since the last call.
func (x *executor) recordUnitStart() {
	if s := x.world.Started; s != nil && s.Added != x.watch.startCount {
		x.watch.startCount, x.watch.lastStart = s.Added, x.record.now()
	}
}

func (x *executor) awaitUnitsIfUsed(ctx context.Context, leaf string, key scrolls.Key) error {
	if kind := reconcilers.KindOf(key.Kind()); x.world.Started.Empty() || kind == nil || !kind.UsesServices {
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
