package apply

import (
	"cmp"
	"context"
	"slices"

	"golem/plan"
	"golem/reconcilers/checks"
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

// canFailLeaf reports whether a failure of the check fails its leaf. A monitor does so only if it passed before the run
// and no other leaf changes the host, because a later leaf might still make it pass.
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
	if x.retrier.policy.MaxAttempts == 1 || checks.IsMonitor(c.Glyph) { // just after a reload, old workers would pass a monitor
		if err := x.awaitUnits(ctx, leaf); err != nil {
			return err
		}
	}
	text := checks.Text(c.Glyph)
	x.events.emit(Event{Type: "checking", Leaf: leaf, Message: text})
	defer x.events.beginActivity(Activity{Leaf: leaf, What: "check " + text})()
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
			return nil // no further attempt
		}
		return err
	})
	return cmp.Or(unitErr, err)
}

// A notReadyError is the failure of a check while the leaf's units were still starting.
type notReadyError struct{ error }

func (e *notReadyError) Unwrap() error { return e.error }
