package fleet

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"golem/apply"
	"golem/internal/phrases"
	"golem/scrolls"
	"golem/state"
)

// The outcomes that a host can have in addition to those of a local run.
const (
	outcomePlanned     state.Outcome = "planned"
	outcomeNotReached  state.Outcome = "not_reached" // ssh could not connect
	outcomeFailed      state.Outcome = "failed"      // an error occurred before anything was applied
	outcomeLocked      state.Outcome = "locked"      // another run holds the lock, or the host is paused
	outcomeStale       state.Outcome = "stale"       // the host changed after its plan was shown
	outcomeCutShort    state.Outcome = "cut_short"   // the run started, and its result is unknown
	outcomeUnconfirmed state.Outcome = "unconfirmed" // the host will roll itself back
	outcomeNotBack     state.Outcome = "not_back"    // the host did not respond after its reboot
)

// lastOutcome returns applyOutcome if it is set, and otherwise firstOutcome, which may be nil.
func (t *target) lastOutcome() *Outcome { return cmp.Or(t.applyOutcome, t.firstOutcome) }

// hasPendingPlan reports whether the host has a plan that waits to be applied.
func (t *target) hasPendingPlan() bool {
	return t.err == nil && t.applyOutcome == nil && t.firstOutcome != nil && t.firstOutcome.AwaitsApproval
}

// mayHaveChanged reports whether the host began to apply its plan, or may have.
func (t *target) mayHaveChanged() bool {
	return t.hasStarted && (t.applyOutcome == nil || t.applyOutcome.Ran)
}

// keepsChanges reports whether changes of this run are still on the host, or may be.
func (t *target) keepsChanges() bool {
	if !t.mayHaveChanged() || t.isUndone {
		return false
	}
	o := t.applyOutcome
	if o == nil || o.Run == nil || len(o.Faults) > 0 {
		return true
	}
	hasUndoneItself := o.Undone || o.Run.Outcome == apply.RolledBack
	return !hasUndoneItself || (o.Run.UndoComplete != nil && !*o.Run.UndoComplete)
}

// isComplete reports whether a run made all its changes, even if they broke a check.
func (o *Outcome) isComplete() bool {
	return (o != nil && o.Code == exitOK) || o.failsOnlyAfterwards()
}

// failsOnlyAfterwards reports whether a run made all its changes, and then found a broken check or a change that is not in effect.
func (o *Outcome) failsOnlyAfterwards() bool { return o.isOnlyWorse() || o.isOnlyNotInEffect() }

// isOnlyNotInEffect reports whether a run made all its changes, and failed only because a service has not loaded one.
func (o *Outcome) isOnlyNotInEffect() bool {
	isPartialWithoutFault := o != nil && o.Code == exitPartial && len(o.Faults) == 0
	return isPartialWithoutFault && o.OnlyNotInEffect
}

// wasSkipped reports whether the command was cancelled or stopped before it ran on the host.
func (t *target) wasSkipped() bool {
	if t.err != nil {
		return errors.Is(t.err, context.Canceled)
	}
	o := t.lastOutcome()
	isUnsaved := t.isWaiting() && t.saved != nil
	wasInterruptedEarly := o != nil && o.Code == exitInterrupted && !o.Ran
	hasNotRun := t.hasPendingPlan() || (o == nil && !t.isUnaffected)
	return hasNotRun || wasInterruptedEarly || isUnsaved
}

func (t *target) hasFailed() bool {
	return !t.wasSkipped() && t.exitCode() != exitOK && t.exitCode() != exitChanges
}

// isPaused reports whether the run was refused because the host is paused.
func (t *target) isPaused() bool {
	return t.exitCode() == exitLocked && t.lastOutcome() != nil && t.lastOutcome().Paused != nil
}

// stopsRollout reports whether the host counts as failed for --max-failures and --rollback-all.
func (t *target) stopsRollout() bool {
	failsFromBefore := t.isOnlyBlocked() || t.isOnlyStillBroken()
	return t.hasFailed() && !t.isPaused() && !failsFromBefore
}

// isOnlyStillBroken reports whether the host had nothing to do, and fails only for checks that earlier runs broke. Another
// host's change may be the correction.
func (t *target) isOnlyStillBroken() bool {
	o := t.lastOutcome()
	if t.err != nil || o == nil || o.Run == nil {
		return false
	}
	return o.Run.StillBroken && len(o.Faults) == 0
}

// RepeatsNewestBreak reports whether the finished Apply fails only for checks that the newest revisions broke.
func (f *Fleet) RepeatsNewestBreak() bool {
	repeats := func(t *target) bool { return t.isOnlyStillBroken() && t.lastOutcome().Run.RepeatsNewestBreak }
	failsOtherwise := func(t *target) bool { return t.hasFailed() && !repeats(t) }
	return slices.ContainsFunc(f.targets, repeats) && !slices.ContainsFunc(f.targets, failsOtherwise)
}

// isOnlyBlocked reports whether the host's only failure is that --no-repeat skipped previously rolled-back leaves.
func (t *target) isOnlyBlocked() bool {
	o := t.lastOutcome()
	hasOtherError := t.err != nil || len(t.postRunErrors) > 0 || t.reboot.hasFailed()
	return !hasOtherError && o != nil && o.OnlyBlocked && len(o.Faults) == 0
}

// stopsDependents reports whether the hosts that depend on t must be skipped because t failed. If t's only failure is
// that --no-repeat skipped leaves, its dependents are skipped only if those leaves are the whole scroll.
func (t *target) stopsDependents() bool {
	if t.isOnlyBlocked() {
		return t.lastOutcome().Blocks.CoversScroll() || t.blocked.CoversScroll()
	}
	return t.hasFailed() && !t.isOnlyStillBroken()
}

func (t *target) exitCode() int {
	refused, is := errors.AsType[*remoteError](t.err)
	switch {
	case is:
		return cmp.Or(refused.Code, exitError)
	case t.err != nil && t.hasStarted, len(t.postRunErrors) > 0, t.reboot.hasFailed():
		return exitPartial
	case t.isUnaffected:
		return exitOK
	case t.err != nil || t.lastOutcome() == nil:
		return exitError
	}
	return t.lastOutcome().Code
}

func (o *Outcome) output() []byte {
	if o == nil {
		return nil
	}
	return o.Stdout
}

// jsonOutput returns o.Stdout if it is one JSON value, and otherwise nil.
func (o *Outcome) jsonOutput() json.RawMessage {
	if !json.Valid(o.output()) {
		return nil
	}
	return bytes.TrimSpace(o.Stdout)
}

// errorsOf lists a host's errors, except the failures that its report already shows.
func (f *Fleet) errorsOf(t *target) []error {
	var all []error
	outcomes := []*Outcome{t.lastOutcome()}
	if refused, ok := errors.AsType[*remoteError](t.err); ok {
		outcomes = []*Outcome{refused.Outcome}
	} else if t.err != nil && !t.wasSkipped() {
		all = flattenErrors(t.err)
	}
	for _, o := range append(outcomes, t.rollbackOutcome) {
		for i := 0; o != nil && i < len(o.Faults); i++ {
			all = append(all, f.faultToError(o.Faults[i], o.IsUnprivileged))
		}
	}
	return append(all, t.postRunErrors...)
}

// flattenErrors recursively splits an error that errors.Join has built.
func flattenErrors(err error) []error {
	if own, ok := errors.AsType[localError](err); ok {
		err = own.error
	}
	joined, ok := err.(interface{ Unwrap() []error }) //nolint:errorlint // a wrapped join has its own message, and must not be split
	if !ok || errors.Join(joined.Unwrap()...).Error() != err.Error() {
		return []error{err}
	}
	var all []error
	for _, one := range joined.Unwrap() {
		all = append(all, flattenErrors(one)...)
	}
	return all
}

// faultToError converts a RemoteError to an error. If isUnprivileged and the message asks for root, it suggests --sudo.
func (f *Fleet) faultToError(fault RemoteError, isUnprivileged bool) error {
	if isUnprivileged {
		for i, m := range fault.Diagnostics {
			if needsRoot(m.Detail) {
				fault.Diagnostics = slices.Clone(fault.Diagnostics)
				fault.Diagnostics[i].Detail += " On another host, --sudo does that."
			}
		}
		if needsRoot(fault.Text + fault.Hint) {
			fault.Hint = sudoHint
		}
	}
	if len(fault.Diagnostics) > 0 {
		return f.sources.Retell(fault.Diagnostics, fault.Sources)
	}
	return phrases.WithHint(fault.Text, fault.Hint)
}

const sudoHint = "--sudo runs golem as root there"

func needsRoot(text string) bool {
	return strings.Contains(text, " as root") || strings.Contains(text, "only root")
}

// failures converts a host's errors for JSON and the summary table. It includes errors in the scroll only if
// withDiagnostics is set.
func (f *Fleet) failures(t *target, withDiagnostics bool) []apply.HostFailure {
	all := []apply.HostFailure{}
	for _, err := range f.errorsOf(t) {
		if withDiagnostics || !errors.As(err, new(*scrolls.Diagnostics)) {
			all = append(all, apply.HostFailure{Cause: f.Screen.Secrets.RedactMessage(err.Error()), Hint: phrases.HintOf(err)})
		}
	}
	return all
}

// commonLocalError returns the error that all hosts share, if the command line or a local file caused it.
func (f *Fleet) commonLocalError() error {
	var common error
	for _, h := range f.hosts {
		t := append(filter(h.targets(), (*target).hasFailed), h.first())[0]
		var own error
		refused, is := errors.AsType[*remoteError](t.err)
		o := t.firstOutcome
		if is {
			o = refused.Outcome
		}
		if local, ok := errors.AsType[localError](t.err); ok && !errors.As(local, new(*scrolls.Diagnostics)) {
			own = local.error
		} else if o != nil && len(o.Faults) == 1 && o.Faults[0].IsUsageError {
			own = f.faultToError(o.Faults[0], false)
		}
		if own == nil || (common != nil && common.Error() != own.Error()) {
			return nil
		}
		common = own
	}
	return common
}

// finishFirstPhase stops the progress view. It fails if ctx is cancelled or all hosts hit the same local error.
func (f *Fleet) finishFirstPhase(ctx context.Context) error {
	f.progress.stop()
	return cmp.Or(ctx.Err(), f.commonLocalError())
}

// summarizeHost builds a host's summary, as golem report does.
func (f *Fleet) summarizeHost(t *target, withDiagnostics bool) apply.HostRun {
	var run apply.HostRun
	o := t.lastOutcome()
	if o != nil && o.Run != nil {
		run = *o.Run
		run.Undone = o.Undone && t.rollbackOutcome == nil
	}
	ran := o != nil && o.Ran
	if !ran && f.Command.Words[0] != "plan" {
		run.Changes, run.Elapsed, run.Failures = 0, 0, nil
	}
	if t.hasSeveralScrolls() {
		run.Name = cmp.Or(run.Name, t.name(), t.scrollPath)
	}
	run.File, run.Host, run.Failures = t.Name, t.Name, append([]apply.HostFailure{}, run.Failures...)
	for i, failure := range run.Failures {
		if o.IsUnprivileged && needsRoot(failure.Cause+failure.Hint) {
			run.Failures[i].Hint = sudoHint
		}
	}
	run.Failures = append(run.Failures, f.failures(t, withDiagnostics)...)
	run.Outcome, run.Unchanged = t.classifyOutcome(run.Outcome, ran), !ran && f.Command.Words[0] != "plan"
	if u := t.rollbackOutcome; u != nil && u.Run != nil {
		run.Revision, run.Failures = u.Run.Revision, append(run.Failures, u.Run.Failures...)
		if run.Outcome = "partial"; u.isComplete() {
			run.Outcome, run.Changes, run.UndoComplete = apply.RolledBack, 0, u.Run.UndoComplete
			run.Worse = u.Run.Worse
		}
	}
	if t.isPaused() {
		run.Paused = o.Paused
	}
	t.reboot.updateSummary(&run)
	if t == t.last() {
		t.health.updateSummary(&run)
	}
	return run
}

// classifyOutcome returns the host's overall outcome. If the host started to apply its plan, pass ran=true and the
// outcome from its report.
func (t *target) classifyOutcome(reported state.Outcome, ran bool) state.Outcome {
	switch code := t.exitCode(); {
	case t.wasSkipped():
		return apply.Skipped
	case t.err != nil && t.hasStarted:
		return outcomeCutShort
	case errors.As(t.err, new(unreachableError)), errors.As(t.err, new(*connLostError)):
		return outcomeNotReached
	case ran && t.lastOutcome().AwaitsConfirmation && !t.isConfirmed:
		return outcomeUnconfirmed
	case ran && reported == apply.Settled && len(t.postRunErrors) > 0:
		return "partial"
	case ran:
		return reported
	case code == exitLocked:
		return outcomeLocked
	case code == exitStale:
		return outcomeStale
	case t.hasFailed():
		return outcomeFailed
	case t.command.Words[0] == "plan":
		return outcomePlanned
	}
	return apply.Settled
}
