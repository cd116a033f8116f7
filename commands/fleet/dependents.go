package fleet

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"golem/apply"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

// This file checks the hosts that need a changed host, before and after a rollout (docs/design/rollouts.md).

// A HealthRequest asks a host to record which of its checks pass, or to compare them with such a record.
type HealthRequest struct {
	Policy       *scrolls.Policy         `json:"Policy,omitempty"` // the policy of the host's scroll, if one was loaded
	Before       *apply.HealthRecord     `json:"Before,omitempty"` // nil asks for a record
	Options      apply.ComparisonOptions `json:"Options"`
	NotifiesHook bool                    `json:"NotifiesHook"` // a worse host runs its on_failure
}

// A HealthResult answers a HealthRequest. It is empty for a file tree, and for on_worse = "ignore".
type HealthResult struct {
	Record     *apply.HealthRecord    `json:"Record,omitempty"`
	Comparison apply.HealthComparison `json:"Comparison"`
	NotChecked string                 `json:"NotChecked,omitempty"` // why the host did not run its checks
}

// PausedReason is the HealthResult.NotChecked of a paused host.
const PausedReason = "it is paused"

// dependentHealth holds the results of a host's checks around the changes of the hosts that it needs.
type dependentHealth struct {
	before        HealthResult     // the result of RecordChecks
	notChecked    string           // why the last comparison was not made
	worse         []checks.Failure // the checks that fail at the end, except those that the host's own run reports
	rolledBackFor []checks.Failure // the checks that failed before --rollback-all undid the run
	notes         []string
}

func (h *dependentHealth) hasFailed() bool { return len(h.worse)+len(h.rolledBackFor) > 0 }

// RecordChecks implements rollout.Hosts.
func (r *hostRunner) RecordChecks(ctx context.Context, h *hostRun) {
	h.health.before = r.requestHealth(ctx, h, HealthRequest{Policy: h.healthPolicy()})
}

// CompareChecks implements rollout.Hosts.
func (r *hostRunner) CompareChecks(ctx context.Context, h *hostRun, isAfterUndo bool) {
	health := &h.health
	if health.before.Record == nil {
		health.notChecked = health.before.NotChecked
		return
	}
	command := r.fleet.Command
	result := r.requestHealth(ctx, h, HealthRequest{
		Before: health.before.Record, NotifiesHook: command.Unattended && !h.hasFailed() && !health.hasFailed(),
		Options: apply.ComparisonOptions{IsAfterUndo: isAfterUndo, WarmsUp: command.IsUpgrade || command.Reboots, Expected: h.expectedEffects()},
	})
	health.notChecked, health.notes = result.NotChecked, result.Comparison.Notes
	health.rolledBackFor, health.worse = health.worse, result.Comparison.Worse

	isMended, isStillBroken := false, h.sequence.IsHalfDone((*target).keepsChanges)
	for _, t := range h.targets() {
		own := cmp.Or(t.rollbackOutcome, t.applyOutcome)
		if own == nil || own.Run == nil {
			continue
		}
		health.worse = withoutChecks(health.worse, own.Run.Worse)
		isUndo := own == t.rollbackOutcome || command.IsUndo
		if isUndo && own.isMendedBy(result.Comparison) {
			own.Code, own.Run.Outcome, own.Run.Worse, own.Run.Failures = exitOK, apply.Settled, nil, nil
			isMended = true
		}
		isStillBroken = isStillBroken || len(t.postRunErrors) > 0 || len(own.Run.Worse) > 0
	}
	if isMended {
		health.notes = append(health.notes, "Its checks failed only until the hosts that it needs were undone, too. They pass now.")
		if r.fleet.isDrained(h) && !isStillBroken && !h.isDamaged() {
			r.fleet.drainer.Undrain(ctx, h, h.isDestroy())
		}
	}
}

// expectedEffects returns the effects that the plans of the host's applied scrolls have announced.
func (h *hostRun) expectedEffects() (all checks.Expected) {
	all.Successors = map[string]string{}
	for _, t := range filter(h.targets(), func(t *target) bool { return t.applyOutcome != nil && !t.isUndone }) {
		e := t.applyOutcome.Expected
		all.Stopped, all.Removed, all.Restarted = append(all.Stopped, e.Stopped...), append(all.Removed, e.Removed...), append(all.Restarted, e.Restarted...)
		all.Named, all.MustRun = append(all.Named, e.Named...), append(all.MustRun, e.MustRun...)
		maps.Copy(all.Successors, e.Successors)
	}
	return all
}

// isMendedBy reports whether a run's only fault was that it broke checks, and those checks pass now.
func (o *Outcome) isMendedBy(now apply.HealthComparison) bool {
	stillFails := func(f checks.Failure) bool { return !slices.Contains(now.Passed, f.Check) }
	lacksReboot := o.Reboots != nil
	return o.isOnlyWorse() && !lacksReboot && !slices.ContainsFunc(o.Run.Worse, stillFails)
}

// isOnlyWorse reports whether a run made all its changes, and failed only because it broke a check.
func (o *Outcome) isOnlyWorse() bool {
	if o == nil {
		return false
	}
	return o.OnlyWorse && o.Code == exitPartial && len(o.Faults) == 0
}

// requestHealth sends a request to a host. A host that cannot answer is not checked, and does not fail for that.
func (r *hostRunner) requestHealth(ctx context.Context, h *hostRun, request HealthRequest) HealthResult {
	switch {
	case h.ignoresWorse():
		return HealthResult{}
	case h.isPaused():
		return HealthResult{NotChecked: PausedReason}
	case h.isAway():
		return HealthResult{NotChecked: "it was not reached"}
	}
	run := func() (*Outcome, error) {
		return r.fleet.runRemote(ctx, h.first(), r.fleet.Command.withOtherCommand("compare-checks"), JobOptions{Health: &request}, "checking")
	}
	o, err := run()
	if errors.As(err, new(*connLostError)) { // a change on another host may have cut the open connection
		o, err = run()
	}
	if err == nil && o.Code != exitOK {
		err = &remoteError{o}
	}
	switch {
	case ctx.Err() != nil:
		return HealthResult{NotChecked: "golem was interrupted"}
	case err != nil:
		return HealthResult{NotChecked: r.fleet.Screen.Secrets.RedactMessage(err.Error())}
	}
	if warning := strings.TrimSpace(string(o.Stderr)); warning != "" { // as of an on_failure that failed
		o.Health.Comparison.Notes = append(o.Health.Comparison.Notes, strings.TrimPrefix(warning, "golem: "))
	}
	return o.Health
}

// withoutChecks returns the failures whose check is not among the others.
func withoutChecks(failures, others []checks.Failure) []checks.Failure {
	return slices.DeleteFunc(slices.Clone(failures), func(f checks.Failure) bool {
		return slices.ContainsFunc(others, func(other checks.Failure) bool { return other.Check == f.Check })
	})
}

// updateSummary adds the broken checks to the summary of a host's run, with the same messages as a run without --on.
func (h *dependentHealth) updateSummary(run *apply.HostRun) {
	var first []apply.HostFailure
	for _, f := range h.worse {
		first = append(first, apply.HostFailure{Cause: "worse than before: " + f.Check + ": " + f.Cause})
	}
	for _, f := range withoutChecks(h.rolledBackFor, h.worse) {
		first = append(first, apply.HostFailure{Cause: "the run broke " + f.Check + ": " + f.Cause})
	}
	run.Worse, run.Failures = slices.Concat(run.Worse, h.worse), slices.Insert(run.Failures, 0, first...)
	if len(h.worse) > 0 && run.Outcome == apply.Settled {
		run.Outcome = "partial"
	}
}

// noteDependents adds to f.notes the hosts that need a host whose plan has changes.
func (f *Fleet) noteDependents() {
	changing := filter(f.hosts, (*hostRun).plansChanges)
	checked := slices.DeleteFunc(f.order.Dependents(changing), func(h *hostRun) bool {
		return h.hasFailed() || h.ignoresWorse()
	})
	if len(checked) > 0 && f.Root == "" {
		f.notes = append(f.notes, "golem checks the hosts that need a changed host, before and after the changes: "+abbreviateNames(checked)+".")
	}
	if names := unselectedDependents(f.Inventory, f.hosts, changing); len(names) > 0 {
		f.notes = append(f.notes, "These hosts need a changed host, but --on does not select them, so golem does not check them: "+strings.Join(names, ", ")+".")
	}
}

// unselectedDependents returns the names of the inventory's other hosts that need a changing host. inventory may be nil.
func unselectedDependents(inventory *scrolls.Inventory, selected, changing []*hostRun) (names []string) {
	if inventory == nil {
		return nil
	}
	isSelected, hasChangingHost := map[*scrolls.Member]bool{}, map[string]bool{}
	for _, h := range selected {
		isSelected[h.InventoryEntry] = true
	}
	for _, h := range changing {
		for _, group := range h.member().Groups {
			hasChangingHost[group] = true
		}
	}
	for _, m := range inventory.Hosts {
		if !isSelected[m] && slices.ContainsFunc(m.Rollout.Needs, func(group string) bool { return hasChangingHost[group] }) {
			names = append(names, m.Name)
		}
	}
	return names
}
