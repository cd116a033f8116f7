package apply

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/checks"
)

// runChecks runs a leaf's due checks, and waits until the units that it started have stayed up. If a unit had to be
// restarted meanwhile, the checks that had already passed run again.
func (x *executor) runChecks(ctx context.Context, leaf string) error {
	restarts := x.watch.restarts
	early, err := x.runDueChecks(ctx, leaf)
	if err != nil {
		return err
	}
	x.scheduler.share()
	if err := x.awaitUnits(ctx, leaf); err != nil || x.watch.restarts == restarts {
		return err
	}
	return x.repeatChecks(ctx, leaf, early)
}

// runDueChecks runs a leaf's due checks. It returns those that passed while units were still starting.
func (x *executor) runDueChecks(ctx context.Context, leaf string) (early []plan.Check, err error) {
	for _, c := range x.plan.ChecksOf(leaf) {
		if c.Left || !x.triggers.IsDue(checkIDOf(c)) {
			continue
		}
		if !c.Skipped && x.guard.canFailLeaf(c) {
			if err := x.runCheck(ctx, leaf, c); err != nil {
				return nil, err
			}
			x.report.leaf(leaf).passedChecks++
			x.watch.passed = append(x.watch.passed, c)
			if !x.world.Started.Empty() {
				early = append(early, c)
			}
		}
		x.triggers.Clear(checkIDOf(c))
	}
	return early, nil
}

func (x *executor) repeatChecks(ctx context.Context, leaf string, passed []plan.Check) error {
	for _, c := range passed {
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
		err := x.attemptCheck(ctx, c)
		if err == nil {
			x.guard.cached.passed = append(x.guard.cached.passed, c.Glyph)
			return nil
		}
		if !x.world.Started.Empty() || !x.watch.apart.isEmpty() {
			err = &notReadyError{err}
		}
		if unitErr = x.awaitUnits(ctx, leaf); unitErr != nil {
			return nil // stop retrying; unitErr is returned below
		}
		return err
	})
	return cmp.Or(unitErr, err)
}

// attemptCheck makes one attempt at a check. Just after a start or reload, a check over the network looks again a few
// times, because the server may not listen yet, or its old workers may still answer. A retry block gets exactly its attempts.
func (x *executor) attemptCheck(ctx context.Context, c plan.Check) error {
	const firstPause, longestGrace = 50 * time.Millisecond, 2 * time.Second
	err := checks.Run(ctx, x.world, c.Glyph)
	if x.world.Started.Empty() || x.retrier.isExplicit || !slices.Contains(networkChecks, c.Glyph.Kind) {
		return err
	}
	grace := min(x.world.UpTime*2/3, longestGrace)
	for pause := firstPause; err != nil && x.record.now().Sub(x.watch.lastStart)+pause <= grace; pause *= 2 {
		isUnitDown := reconcilers.Services.Look(ctx, x.world, x.world.Started.Units)[0].Err != nil
		if isUnitDown || x.scheduler.sleep(ctx, pause) != nil {
			break
		}
		err = checks.Run(ctx, x.world, c.Glyph)
	}
	return err
}

// networkChecks are the kinds of check that only ask a server, and so are safe to repeat.
var networkChecks = []string{"http", "tcp", "tls"}

// A notReadyError is the failure of a check while the leaf's units were still starting.
type notReadyError struct{ error }

func (e *notReadyError) Unwrap() error { return e.error }
