package apply

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/verify/effect"
	"golem/scrolls"
	"golem/state"
)

// startMonitor starts watching whether the run's changes take effect in the services. Errors in a unit's log can fail a
// leaf, except in a destroy or rollback, or with on_worse = "ignore".
func (e *engine) startMonitor(ctx context.Context) error {
	policy, err := runPolicy(e.Options, e.plan)
	if err != nil {
		return err
	}
	var undoneErrors []string
	if err := state.UndoneErrorsRow.Load(e.Journal, &undoneErrors); err != nil {
		return err
	}
	failsLeaves := policy.OnWorse != ignoreWorse && e.Back == nil && !e.Destroy
	e.monitor = e.plan.Forecast().Monitor(ctx, e.world, policy.IgnoredChecks(), failsLeaves)
	e.monitor.UndoneErrors = undoneErrors
	e.monitor.HasChecks = len(e.plan.AllChecks) > 0 || (e.guard.baseline != nil && len(e.guard.baseline.Before.Checks) > 0)
	return nil
}

// ignoredByUndo returns the patterns of ignore_checks in the host's policy and in a revision, if the run is a rollback or a destroy.
func ignoredByUndo(o Options, revision int) (patterns []string, err error) {
	if (o.Back == nil && !o.Destroy) || revision == 0 {
		return nil, nil
	}
	leaves, err := readLeafChecks(o.Journal, o.Lineage, revision)
	for _, leaf := range leaves {
		patterns = append(patterns, leaf.Policy.IgnoredChecks()...)
	}
	return lists.Union(scrolls.PolicyAt(o.Policies, "").IgnoredChecks(), patterns), err
}

// checkUnitLogs fails if a unit that the leaf started or reloaded has logged that it rejects a changed file.
func (x *executor) checkUnitLogs(ctx context.Context) error {
	if key, err := x.monitor.CheckUnits(ctx); err != nil {
		return &stepError{key, err}
	}
	return nil
}

// reportEffects adds the monitor's findings to the report, and queues their journal writes for the final commit.
func (e *engine) reportEffects(ctx context.Context) {
	r, result := e.report, e.monitor.Result(context.WithoutCancel(ctx), e.guard.requiresRollback())
	r.NotInEffect = append(r.NotInEffect, result.NotInEffect...)
	e.reportLeftTriggers(context.WithoutCancel(ctx))
	e.dropQueuedFindings(context.WithoutCancel(ctx))
	r.NotInEffect = e.plan.WithoutWaiting(r.NotInEffect)
	isApplyOrRollback := !e.Destroy && (e.Back != nil || e.plan.Forecast().HasScroll)
	r.mustBeInEffect = isApplyOrRollback && e.plan.Upgrade == nil
	r.LoggedErrors, r.Ports = result.LoggedErrors, result.Ports
	if result.PendingChanged {
		e.writer.enqueue(func(tx *state.Tx) error { return state.NotInEffectRow.SetText(tx, result.Pending) })
	}
	if len(result.LoggedErrors) > 0 {
		e.writer.enqueue(func(tx *state.Tx) error { return state.UndoneErrorsRow.Store(tx, e.monitor.UndoneErrors) })
	}
}

// reportLeftTriggers names each running unit that has not loaded a leaf's change, because the leaf with its trigger has failed.
func (e *engine) reportLeftTriggers(ctx context.Context) {
	r, queue := e.report, e.world.Due
	for _, t := range e.plan.Triggers {
		unit, id := port.UnitOf(t.Sort, t.Resource), dueIDOf(t)
		isLeft := unit != "" && !t.Left && queue.Waits(id) && !r.hasSucceeded(t.Leaf)
		if !isLeft || e.guard.requiresRollback() || slices.ContainsFunc(r.NotInEffect, func(n effect.Finding) bool { return n.Unit == unit }) {
			continue
		}
		causes := queue.Unproven(id)
		at := slices.IndexFunc(causes, func(c due.Cause) bool { return r.hasSucceeded(c.Leaf) })
		if at < 0 || lookAtUnits(ctx, e.world, []port.StartedUnit{{Unit: unit, Restarts: math.MaxInt}})[0].Err != nil {
			continue
		}
		reason := fmt.Sprintf("%s was not %s, because the leaf with its trigger, %s, is not done. The next apply does that.", unit, pastTense[t.Action], t.Leaf)
		r.NotInEffect = append(r.NotInEffect, effect.Finding{Key: r.secrets.Redact(causes[at].Key), Unit: unit, Reason: reason})
	}
}

// failedEffects returns the findings for which an apply or a rollback exits 3.
func (r *Report) failedEffects() []effect.Finding {
	return slices.DeleteFunc(slices.Clone(r.NotInEffect), func(f effect.Finding) bool { return !f.Fails || !r.mustBeInEffect })
}

// IsOnlyNotInEffect reports whether a run fails only for changes that golem status lists by itself, until a service loads them.
func (r *Report) IsOnlyNotInEffect() bool {
	failed := r.failedEffects()
	hasOtherFailure := r.outcome() != Settled || len(r.Worse)+len(r.Broken) > 0
	return len(failed) > 0 && !hasOtherFailure && !slices.ContainsFunc(failed, func(f effect.Finding) bool { return !f.IsInStatus })
}

// writeEffects writes the ports that changed, the errors that units logged, and the changes that are not in effect.
func (r *Report) writeEffects(out *plan.Printer, b *strings.Builder) {
	heading := out.Bold("Ports") + "\n"
	write := func(unit, text string) {
		lines := plan.Wrap(plan.Printable(unit+": "+text), out.Columns(4))
		fmt.Fprintf(b, "%s  %s\n", heading, strings.Join(lines, "\n    "))
		heading = ""
	}
	for _, c := range r.Ports {
		if len(c.Opened) > 0 {
			write(c.Unit, "opened "+strings.Join(c.Opened, ", "))
		}
		if len(c.Closed) > 0 {
			write(c.Unit, "closed "+strings.Join(c.Closed, ", "))
		}
	}
	heading = out.Warn("Logged errors") + "\n"
	for _, logged := range r.LoggedErrors {
		quotes := func(f Failure) bool { return strings.Contains(f.Message, logged.Line) }
		if !slices.ContainsFunc(r.Leaves, func(l *LeafReport) bool { return slices.ContainsFunc(l.Failures, quotes) }) {
			write(logged.Unit, logged.Line)
		}
	}
	b.WriteString(out.NotInEffect(r.NotInEffect))
}
