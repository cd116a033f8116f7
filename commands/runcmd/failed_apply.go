package runcmd

import (
	"errors"
	"fmt"

	"golem/apply"
	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/fleet/notes"
	"golem/commands/status"
	"golem/internal/phrases"
	"golem/scrolls"
)

// This file notes a failed apply, so that "golem apply || golem rollback" does not undo a good release (docs/design/rollbacks.md).

func newCall(env *command.Env) notes.Call {
	return notes.NewCall(fleet.ScrollDir(env.Args.First())).WithScroll(env.Global.Name)
}

// noteLocalApply records whether an apply on this host failed without a revision.
func (r *runner) noteLocalApply(runErr error) {
	if !r.opts.appliesScroll() || r.env.Job != nil || r.opts.step != nil {
		return
	}
	var stamp status.Stamp
	stamp.Source, _ = scrolls.Abs(r.env.Args.First())
	name, _ := r.identifyScroll(&stamp, runErr) // if either fails, the note still has the directory
	hasFailed := runErr != nil && !r.hasRevision(runErr)
	err := notes.BesideJournal(r.env.JournalPath).RecordApply(newCall(r.env).WithScroll(name), hasFailed, command.Now())
	if err != nil && runErr == nil { // a failed run has already reported the likely cause, which stops a rollback too
		r.env.UI.PrintError(fmt.Errorf("note this apply for golem rollback: %w", err))
	}
}

// hasRevision reports whether the run has left a revision, or its recovery will, or whether it fails for the newest one.
func (r *runner) hasRevision(runErr error) bool {
	if r.report == nil {
		return false
	}
	awaitsRecovery := errors.As(runErr, new(*apply.TouchedError)) && r.report.Ran()
	hasCommitted := r.report.Plan != nil && r.report.Revision > r.report.Plan.Revision
	return hasCommitted || awaitsRecovery || r.report.RepeatsNewestBreak()
}

// noteRemoteApply records whether an apply with --on failed. f is nil if the apply ended before it knew its hosts.
func noteRemoteApply(env *command.Env, f *fleet.Fleet, runErr error) {
	call, hasFailed := newCall(env), runErr != nil
	if f != nil {
		call, hasFailed = f.DescribeApply(call), hasFailed && !f.RepeatsNewestBreak()
	}
	if err := notes.OfUser().RecordApply(call, hasFailed, command.Now()); err != nil {
		env.UI.PrintError(phrases.WrapWithHint(fmt.Errorf("note this apply for golem rollback: %w", err),
			"set XDG_STATE_HOME to a directory that you can write, or roll back with --commit"))
	}
}
