package runcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os/exec"
	"slices"
	"strings"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/status"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// writeStamp records the run's result for golem status, in a small file beside the journal. Runs that were refused or
// had nothing to do leave no revision, so the journal alone is not enough.
func (r *runner) writeStamp(ctx context.Context, runErr error) {
	isInStatus := r.report != nil && (r.report.IsOnlyStillBroken() || r.report.IsOnlyNotInEffect())
	if isInStatus && errors.Is(runErr, command.ExitPartial) {
		runErr = nil // golem status asks those checks and services itself
	}
	if !r.affectsStatus(runErr) {
		return
	}
	stamp := status.Stamp{Run: status.Run{Command: r.env.Spec.Name, Outcome: status.Unchanged}}
	if r.opts.appliesScroll() && r.env.Job == nil {
		stamp.Source, _ = scrolls.Abs(r.env.Args.First()) // on error, the journal still maps paths to scrolls
	}
	name, err := r.identifyScroll(&stamp, runErr)
	if runErr != nil {
		stamp.Outcome, stamp.Failed = status.Refused, true
		stamp.Cause, stamp.Hint = r.describeFailure(runErr)
	}
	if r.report != nil && r.report.Plan != nil && stamp.Revision > r.report.Plan.Revision {
		stamp.Outcome = "" // the new revision records the outcome
	}
	if runErr == nil && r.hasAppliedWholeScroll() {
		stamp.Match, err = r.matchAfterRun(ctx)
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
	if err != nil && runErr == nil { // a failed run has already reported the likely cause, such as a full disk
		r.env.UI.PrintError(fmt.Errorf("note this run for golem status: %w", err))
	}
}

func (r *runner) hasAppliedWholeScroll() bool {
	isApply := r.opts.appliesScroll() && !r.goal.destroy && !r.goal.isTry
	return isApply && r.report != nil && r.report.Plan != nil && r.report.Plan.LeftOut == nil
}

// matchAfterRun returns the git commit that the host matches after a successful apply of the whole scroll. To keep a
// no-op run cheap, it neither starts git nor opens the journal if HEAD and the revision are those of the last stamp.
func (r *runner) matchAfterRun(ctx context.Context) (status.Match, error) {
	p, g := r.report.Plan, r.goal
	before := cmp.Or(status.ReadStamp(r.env.JournalPath, p.Name), &status.Stamp{}).Match
	switch {
	case !p.Empty(): // annotate has already set r.planner.clone
	case r.env.Job != nil && g.saved == nil:
		r.planner.clone = r.env.Job.Clone
	default:
		if isKnown, err := r.isHeadStamped(ctx, before); err != nil || isKnown {
			return before, err
		}
		if g.scroll == nil { // the plan came from the cache, and only a load tells which files make the commit dirty
			scroll, err := r.planner.loader.Load(ctx)
			if err != nil {
				return before, err
			}
			g = goal{lineage: p.Name, scroll: scroll}
		}
		if err := r.planner.loadClone(ctx, g); err != nil {
			return before, err
		}
	}
	return r.advanceMatch(before)
}

// isHeadStamped reports whether a run with nothing to do has no new commit to record.
func (r *runner) isHeadStamped(ctx context.Context, stamped status.Match) (bool, error) {
	if r.goal.saved != nil {
		return false, nil
	}
	scroll := r.goal.scroll
	if scroll == nil { // the plan came from the cache, so a file that was dirty still is
		path, _, err := r.planner.loader.LocalScroll(ctx)
		if err != nil {
			return false, err
		}
		scroll, stamped.Commit = &scrolls.Scroll{Dir: fleet.ScrollDir(path)}, strings.TrimSuffix(stamped.Commit, "-dirty")
	}
	head := fleet.HeadCommit(ctx, scroll.Dir)
	return head == "" || (head == stamped.Commit && stamped.Revision == r.report.Plan.Revision), nil
}

// advanceMatch returns the git commit that the host now matches, normally the commit just applied. If the run changed
// nothing or only repaired drift, the previously matched commit is still valid, and is kept if it may be newer.
func (r *runner) advanceMatch(before status.Match) (_ status.Match, err error) {
	p, clone := r.report.Plan, r.planner.clone
	next := status.Match{Commit: clone.Commit, Revision: r.report.Revision, Ancestry: clone.Ancestry}
	for c := range p.EachChange {
		if c.Op != state.Repair {
			return next, nil
		}
	}
	if clone.IsOlder {
		next.Commit = ""
	}
	if before.Revision != p.Revision {
		err = r.env.WithReader(func(journal *state.Reader) error {
			all, err := journal.Revisions(p.Name)
			before = status.MatchAfterRevisions(before, slices.DeleteFunc(all, func(rev *state.Revision) bool { return rev.Number > p.Revision }))
			return err
		})
	}
	return before.Advance(next), err
}

// affectsStatus reports whether golem status should show this run as the scroll's latest. A run that began its changes
// always counts. A successful no-op counts, except with --target or --exclude or as a rollback without --to, where it
// would hide an earlier failure. A failure before any change counts only for an unattended apply or upgrade, since a
// person would have seen the error; even then, some causes are ignored, like a usage error or a locked journal.
func (r *runner) affectsStatus(runErr error) bool {
	switch {
	case r.report != nil && r.report.Ran():
		return true
	case runErr == nil:
		return r.opts.choice() == nil && !r.isPlainRollback
	case r.opts.isUndo(), r.lacksFeature(runErr):
		return false
	case errors.Is(runErr, fleet.ErrAwaitingApproval), errors.As(runErr, new(*command.UsageError)):
		return false
	case r.env.Job != nil && errors.As(runErr, new(*outdatedCheckoutError)): // the controller's fault, not this host's
		return false
	case errors.As(runErr, new(*closedLoginError)): // likewise: another login may apply the scroll
		return false
	}
	code := command.ExitCodeOf(runErr)
	return r.opts.isUnattended() && (code == command.ExitFailure || code == command.ExitPartial)
}

// lacksFeature reports whether golem refused a run because the host has no apt for an upgrade, or no systemd for a rollback.
func (r *runner) lacksFeature(runErr error) bool {
	lacksApt := r.opts.upgrade.enabled && errors.Is(runErr, exec.ErrNotFound)
	return lacksApt || errors.As(runErr, new(*checks.NoSystemdError))
}

// identifyScroll returns the name of the run's scroll, or "", and sets stamp.Revision. A scroll that failed to load is
// looked up by its path.
func (r *runner) identifyScroll(stamp *status.Stamp, runErr error) (name string, err error) {
	if runErr == nil && r.report != nil {
		stamp.Revision = r.report.Revision
		return r.report.Name, nil
	}
	name = cmp.Or(r.goal.lineage, r.env.Global.Name)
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

// describeFailure returns the cause of a failed run and a hint, each as one line.
func (r *runner) describeFailure(runErr error) (cause, hint string) {
	cause, hint = runErr.Error(), phrases.HintOf(runErr)
	if errors.As(runErr, new(command.ExitCode)) && r.report != nil {
		cause = "it is not done"
		if all := r.report.HostRun().Failures; len(all) > 0 {
			cause, hint = all[0].Cause, all[0].Hint
		}
	}
	if hasChoices := strings.Count(hint, "\n") > 1; hasChoices { // one line cannot hold them, and the plan prints them
		hint = ""
	}
	planCommand := []string{"golem", "plan"}
	if r.opts.upgrade.enabled {
		planCommand = append(planCommand, "--upgrade")
	} else if path, err := scrolls.Abs(r.env.Args.First()); err == nil && r.env.Job == nil {
		planCommand = append(planCommand, path)
	}
	return r.env.UI.OneLine(cause), r.env.UI.OneLine(cmp.Or(hint, host.CommandText(planCommand)))
}
