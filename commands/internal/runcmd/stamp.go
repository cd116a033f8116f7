package runcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"golem/commands/internal/command"
	"golem/commands/internal/fleet"
	"golem/commands/internal/status"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// writeStamp notes for golem status how a run ended. failed is its error.
func (r *runner) writeStamp(runErr error) {
	if !r.affectsStatus(runErr) {
		return
	}
	stamp := status.Stamp{Run: status.Run{Command: r.env.Spec.Name, Outcome: status.Unchanged}}
	if r.opts.appliesScroll() && r.env.Job == nil {
		stamp.Source, _ = scrolls.Abs(r.env.Args.First()) // without it, only the journal tells which scroll a path has
	}
	name, err := r.identifyScroll(&stamp, runErr)
	if runErr != nil {
		stamp.Outcome, stamp.Failed = status.Refused, true
		stamp.Cause, stamp.Hint = r.describeFailure(runErr)
	}
	if r.report != nil && r.report.Plan != nil && stamp.Revision > r.report.Plan.Revision {
		stamp.Outcome = "" // the revision has it
	}
	isFailedFirstApply := r.opts.appliesScroll() && runErr != nil && stamp.Revision == 0
	switch {
	case err != nil:
	case isFailedFirstApply:
		if isWrongPath := errors.Is(runErr, scrolls.ErrNoScroll) || errors.Is(runErr, fs.ErrNotExist); !isWrongPath {
			err = stamp.Write(r.env.JournalPath, status.NoScroll, command.Now())
		}
	case name != "":
		if err = stamp.Write(r.env.JournalPath, name, command.Now()); err == nil && r.opts.appliesScroll() {
			err = status.RemoveStamp(r.env.JournalPath, status.NoScroll)
		}
	}
	if err != nil && runErr == nil { // a failed run has told of its full disk already
		r.env.UI.PrintError(fmt.Errorf("note this run for golem status: %w", err))
	}
}

// affectsStatus reports whether a run says how its scroll is. A mistake that a person saw does not, nor does a run that
// had to
// give way. A part with nothing to do must not hide the failure of the whole.
func (r *runner) affectsStatus(runErr error) bool {
	switch {
	case r.report != nil && r.report.Ran():
		return true
	case runErr == nil:
		return r.opts.choice() == nil
	case r.opts.isUndo():
		return false
	case errors.Is(runErr, fleet.ErrHeld), errors.As(runErr, new(*command.UsageError)):
		return false
	case r.env.Job != nil && errors.As(runErr, new(*outdatedCheckoutError)): // the other machine is behind, and not this host
		return false
	}
	code := command.ExitCodeOf(runErr)
	return r.opts.isUnattended() && (code == command.ExitFailure || code == command.ExitPartial)
}

// identifyScroll returns the name of the run's scroll, or "", and sets the stamp's revision. A scroll that does not
// load is
// known by its path.
func (r *runner) identifyScroll(stamp *status.Stamp, runErr error) (name string, err error) {
	if runErr == nil && r.report != nil {
		stamp.Revision = r.report.Revision
		return r.report.Name, nil
	}
	name = cmp.Or(r.lineage, r.env.Global.Name)
	if r.opts.upgrade.enabled {
		name = port.UpgradeLineage
	}
	err = r.env.WithReader(func(journal *state.Reader) error {
		snap, err := journal.Names()
		if err != nil {
			return err
		}
		for _, known := range slices.Sorted(maps.Keys(snap.Lineages)) {
			last := cmp.Or(status.ReadStamp(r.env.JournalPath, known), &status.Stamp{})
			hasThisPath := stamp.Source != "" && (stamp.Source == last.Source || stamp.Source == snap.Lineages[known].Source)
			if name == "" && hasThisPath {
				name = known
			}
		}
		stamp.Revision = snap.Revision(name)
		return nil
	})
	return name, err
}

// describeFailure returns one line about a run's failure, and the next step.
func (r *runner) describeFailure(runErr error) (cause, hint string) {
	cause, hint = runErr.Error(), port.HintOf(runErr)
	if errors.As(runErr, new(command.ExitCode)) && r.report != nil {
		cause = "it is not done"
		if all := r.report.HostRun().Failures; len(all) > 0 {
			cause, hint = all[0].Cause, all[0].Hint
		}
	}
	planCommand := []string{"golem", "plan"}
	if r.opts.upgrade.enabled {
		planCommand = append(planCommand, "--upgrade")
	} else if path, err := scrolls.Abs(r.env.Args.First()); err == nil && r.env.Job == nil {
		planCommand = append(planCommand, path)
	}
	return r.env.UI.OneLine(cause), r.env.UI.OneLine(cmp.Or(hint, host.CommandText(planCommand)))
}
