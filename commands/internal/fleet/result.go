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
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// How a host can end, beside the outcomes of a run.
const (
	outcomePlanned    state.Outcome = "planned"
	outcomeNotReached state.Outcome = "not_reached" // ssh did not get there
	outcomeFailed     state.Outcome = "failed"      // nothing was applied: a mistake, a refusal, or golem could not start
	outcomeLocked     state.Outcome = "locked"      // another run has the journal, or the host is paused
	outcomeStale      state.Outcome = "stale"       // it changed after its plan was shown
	outcomeCutShort   state.Outcome = "cut_short"   // the run began, and its end is not known
	outcomeUnsure     state.Outcome = "unconfirmed" // it rolls itself back
	outcomeNotBack    state.Outcome = "not_back"    // it did not answer after its reboot
)

// last returns the outcome that counts; nil if there is none.
func (p *part) last() *Outcome { return cmp.Or(p.second, p.first) }

// held reports whether the host has a plan that waits to be applied.
func (p *part) held() bool { return p.err == nil && p.second == nil && p.first != nil && p.first.Held }

// skipped reports whether the host's turn never came.
func (p *part) skipped() bool {
	if p.err != nil {
		return errors.Is(p.err, context.Canceled)
	}
	o := p.last()
	return p.held() || o == nil && !p.spared || o != nil && o.Code == codeInterrupted && !o.Ran
}

func (p *part) failed() bool { return !p.skipped() && p.code() != codeDone && p.code() != codeChanges }

// paused reports whether a pause refused the run.
func (p *part) paused() bool {
	return p.code() == codeLocked && p.last() != nil && p.last().Paused != nil
}

// stopsRollout reports whether the host counts for --max-failures and --rollback-all.
func (p *part) stopsRollout() bool { return p.failed() && !p.paused() }

// code is the exit code that the command has on this host.
func (p *part) code() int {
	refused, is := errors.AsType[*refusedError](p.err)
	switch {
	case is:
		return cmp.Or(refused.Code, codeError)
	case p.err != nil && p.begun, len(p.after) > 0, p.reboot.failed():
		return codePartial
	case p.spared:
		return codeDone
	case p.err != nil || p.last() == nil:
		return codeError
	}
	return p.last().Code
}

func (o *Outcome) output() []byte {
	if o == nil {
		return nil
	}
	return o.Stdout
}

// document returns the output if it is one JSON value; nil if not.
func (o *Outcome) document() json.RawMessage {
	if !json.Valid(o.output()) {
		return nil
	}
	return bytes.TrimSpace(o.Stdout)
}

// errorsOf lists what went wrong on a host, except the failures that its report tells.
func (f *Fleet) errorsOf(p *part) []error {
	var all []error
	outcomes := []*Outcome{p.last()}
	if refused, ok := errors.AsType[*refusedError](p.err); ok {
		outcomes = []*Outcome{refused.Outcome}
	} else if p.err != nil && !p.skipped() {
		all = flatten(p.err)
	}
	for _, o := range append(outcomes, p.undo) {
		for i := 0; o != nil && i < len(o.Faults); i++ {
			all = append(all, f.retell(o.Faults[i], o.User))
		}
	}
	return append(all, p.after...)
}

// flatten lists the errors that one joins.
func flatten(err error) []error {
	if own, ok := errors.AsType[loadError](err); ok {
		err = own.error
	}
	joined, ok := err.(interface{ Unwrap() []error }) //nolint:errorlint // what wraps a join has a text of its own
	if !ok || errors.Join(joined.Unwrap()...).Error() != err.Error() {
		return []error{err}
	}
	var all []error
	for _, one := range joined.Unwrap() {
		all = append(all, flatten(one)...)
	}
	return all
}

// retell makes an error of a host's fault. user says that golem ran there without root's rights.
func (f *Fleet) retell(fault Fault, user bool) error {
	if user {
		for i, m := range fault.Mistakes {
			if needsRoot(m.Detail) {
				fault.Mistakes = slices.Clone(fault.Mistakes)
				fault.Mistakes[i].Detail += " On another host, --sudo does that."
			}
		}
		if needsRoot(fault.Text + fault.Hint) {
			fault.Hint = sudoHint
		}
	}
	if len(fault.Mistakes) > 0 {
		return f.sources.Retell(fault.Mistakes, fault.Sources)
	}
	return port.WithHint(fault.Text, fault.Hint)
}

const sudoHint = "--sudo runs golem as root there"

// needsRoot reports whether a message asks for root's rights.
func needsRoot(text string) bool {
	return strings.Contains(text, " as root") || strings.Contains(text, "only root")
}

// failures are the host's errors as JSON has them. Without mistakes, those in the scroll are left out: they were shown.
func (f *Fleet) failures(p *part, mistakes bool) []apply.HostFailure {
	all := []apply.HostFailure{}
	for _, err := range f.errorsOf(p) {
		if mistakes || !errors.As(err, new(*scrolls.Diagnostics)) {
			all = append(all, apply.HostFailure{Cause: f.Screen.Secrets.RedactMessage(err.Error()), Hint: port.HintOf(err)})
		}
	}
	return all
}

// commonMistake returns the error that every host has, if it is one of the command line or of this machine's files.
func (f *Fleet) commonMistake() error {
	var common error
	for _, p := range f.parts {
		var own error
		refused, is := errors.AsType[*refusedError](p.err)
		o := p.first
		if is {
			o = refused.Outcome
		}
		if local, ok := errors.AsType[loadError](p.err); ok && !errors.As(local, new(*scrolls.Diagnostics)) {
			own = local.error
		} else if o != nil && len(o.Faults) == 1 && o.Faults[0].Usage {
			own = f.retell(o.Faults[0], false)
		}
		if own == nil || common != nil && common.Error() != own.Error() {
			return nil
		}
		common = own
	}
	return common
}

// settleFirst ends the live lines after the hosts have planned, and returns what ends the command there.
func (f *Fleet) settleFirst(ctx context.Context) error {
	f.board.stop()
	return cmp.Or(ctx.Err(), f.commonMistake())
}

// hostRun sums up a host's part, as golem report does.
func (f *Fleet) hostRun(p *part, mistakes bool) apply.HostRun {
	var run apply.HostRun
	o := p.last()
	if o != nil && o.Run != nil {
		run = *o.Run
		run.Undone = o.Undone && p.undo == nil
	}
	ran := p.second != nil && p.second.Ran || p.second == nil && p.first != nil && p.first.Ran
	if !ran && f.Command.Words[0] != "plan" {
		run.Changes, run.Elapsed, run.Failures = 0, 0, nil
	}
	run.File, run.Host, run.Failures = p.Name, p.Name, slices.Clone(run.Failures)
	for i, failure := range run.Failures {
		if o.User && needsRoot(failure.Cause+failure.Hint) {
			run.Failures[i].Hint = sudoHint
		}
	}
	run.Failures = slices.Concat([]apply.HostFailure{}, run.Failures, f.failures(p, mistakes))
	if run.Failures == nil {
		run.Failures = []apply.HostFailure{}
	}
	run.Outcome, run.Unchanged = p.outcome(run.Outcome, ran), !ran && f.Command.Words[0] != "plan"
	if u := p.undo; u != nil && u.Run != nil {
		run.Revision, run.Failures = u.Run.Revision, append(run.Failures, u.Run.Failures...)
		if run.Outcome = "partial"; u.Code == codeDone {
			run.Outcome, run.Changes, run.UndoComplete = apply.RolledBack, 0, u.Run.UndoComplete
			run.Worse = u.Run.Worse
		}
	}
	if p.paused() {
		run.Paused = o.Paused
	}
	p.reboot.amend(&run)
	return run
}

// outcome returns the word for how the host ended. reported is that of its report, and ran says that it has one.
func (p *part) outcome(reported state.Outcome, ran bool) state.Outcome {
	switch code := p.code(); {
	case p.skipped():
		return apply.Skipped
	case p.err != nil && p.begun:
		return outcomeCutShort
	case errors.As(p.err, new(unreachedError)), errors.As(p.err, new(*lostError)):
		return outcomeNotReached
	case ran && p.last().Pending && !p.confirmed:
		return outcomeUnsure
	case ran && reported == apply.Settled && len(p.after) > 0:
		return "partial"
	case ran:
		return reported
	case code == codeLocked:
		return outcomeLocked
	case code == codeStale:
		return outcomeStale
	case p.failed():
		return outcomeFailed
	case p.command.Words[0] == "plan":
		return outcomePlanned
	}
	return apply.Settled
}
