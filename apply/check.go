package apply

import (
	"cmp"
	"context"
	"slices"

	"golem/plan"
	"golem/reconcilers/checks"
)

// runChecks makes a leaf's due checks while its started units are watched, and waits for both. If a unit had to be started
// again, the checks that passed before are made once more.
func (x *executor) runChecks(ctx context.Context, leaf string) error {
	var early []plan.Check // that passed while units were watched
	restarts := x.watch.restarts
	for _, c := range x.plan.ChecksOf(leaf) {
		id := dueID{leaf, c.Name()}
		if c.Left || !x.triggers.isDue(id) {
			continue
		}
		if !c.Skipped && x.guard.countsInLeaf(c) {
			if err := x.runCheck(ctx, leaf, c); err != nil {
				return err
			}
			if x.report.leaf(leaf).held++; !x.w.Started.Empty() {
				early = append(early, c)
			}
		}
		x.triggers.clearDue(id)
	}
	if err := x.awaitStarted(ctx, leaf); err != nil || x.watch.restarts == restarts {
		return err
	}
	for _, c := range early {
		if err := x.runCheck(ctx, leaf, c); err != nil {
			return err
		}
	}
	return nil
}

// countsInLeaf reports whether a check can fail its leaf. A monitor can only if it passed before the run, and no other leaf
// changes the host: a later leaf may still bring what the monitor asks for.
func (g *healthGuard) countsInLeaf(c plan.Check) bool {
	if !checks.IsMonitor(c.Glyph) {
		return true
	}
	return g.onWorse() != ignoreWorse && g.isSoleLeaf(c.Leaf) &&
		slices.ContainsFunc(g.baseline.Before.Checks, func(passed appliedCheck) bool { return passed.is(c.Glyph) })
}

// runCheck makes a check, as often as the leaf's policy allows. Only its first attempt runs while units are watched:
// a service may need that time to answer, and its own failure says more than the check's.
func (x *executor) runCheck(ctx context.Context, leaf string, c plan.Check) error {
	if x.retrier.policy.MaxAttempts == 1 || checks.IsMonitor(c.Glyph) { // just after a reload, old workers would pass a monitor
		if err := x.awaitStarted(ctx, leaf); err != nil {
			return err
		}
	}
	text := checks.Text(c.Glyph)
	x.events.emit(Event{Type: "checking", Leaf: leaf, Message: text})
	defer x.events.begin(Activity{Leaf: leaf, What: "check " + text})()
	var unitErr error
	err := x.retry(ctx, leaf, "", func() error {
		err := checks.Run(ctx, x.w, c.Glyph)
		if err == nil {
			x.guard.answers.passed = append(x.guard.answers.passed, c.Glyph)
			return nil
		}
		if !x.w.Started.Empty() {
			err = &earlyError{err}
		}
		if unitErr = x.awaitStarted(ctx, leaf); unitErr != nil {
			return nil // no further attempt
		}
		return err
	})
	return cmp.Or(unitErr, err)
}

// An earlyError is the failure of a check while the leaf's units were still starting.
type earlyError struct{ error }

func (e *earlyError) Unwrap() error { return e.error }
