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
func (e *engine) runChecks(ctx context.Context, leaf string) error {
	var early []plan.Check // that passed while units were watched
	restarts := e.watch.restarts
	for _, c := range e.plan.ChecksOf(leaf) {
		id := dueID{leaf, c.Name()}
		if c.Left || !e.triggers.isDue(id) {
			continue
		}
		if !c.Skipped && e.guard.countsInLeaf(c) {
			if err := e.runCheck(ctx, leaf, c); err != nil {
				return err
			}
			if e.report.leaf(leaf).held++; !e.w.Started.Empty() {
				early = append(early, c)
			}
		}
		e.triggers.clearDue(id)
	}
	if err := e.awaitStarted(ctx, leaf); err != nil || e.watch.restarts == restarts {
		return err
	}
	for _, c := range early {
		if err := e.runCheck(ctx, leaf, c); err != nil {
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
func (e *engine) runCheck(ctx context.Context, leaf string, c plan.Check) error {
	if e.retries.policy.MaxAttempts == 1 || checks.IsMonitor(c.Glyph) { // just after a reload, old workers would pass a monitor
		if err := e.awaitStarted(ctx, leaf); err != nil {
			return err
		}
	}
	text := checks.Text(c.Glyph)
	e.tell(Event{Type: "checking", Leaf: leaf, Message: text})
	defer e.progress.begin(Activity{Leaf: leaf, What: "check " + text})()
	var unitErr error
	err := e.retry(ctx, leaf, "", func() error {
		err := checks.Run(ctx, e.w, c.Glyph)
		if err == nil {
			e.guard.answers.passed = append(e.guard.answers.passed, c.Glyph)
			return nil
		}
		if !e.w.Started.Empty() {
			err = &earlyError{err}
		}
		if unitErr = e.awaitStarted(ctx, leaf); unitErr != nil {
			return nil // no further attempt
		}
		return err
	})
	return cmp.Or(unitErr, err)
}

// An earlyError is the failure of a check while the leaf's units were still starting.
type earlyError struct{ error }

func (e *earlyError) Unwrap() error { return e.error }
