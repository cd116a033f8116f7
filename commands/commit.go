package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/urfave/cli/v3"

	"golem/commands/internal/fleet"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// This file relates a plan to the runs before it: whose commit the host has, and whether this checkout has that commit.

func ffOnlyFlag() cli.Flag {
	return &cli.BoolFlag{Name: "ff-only", Usage: "refuse a checkout that lacks the commit last applied"}
}

// A pastReader is a journal that is open for reading or for a run.
type pastReader interface {
	LastApplied(lineage string) (*state.Revision, error)
	Names() (*state.Snapshot, error)
}

// cloneOf returns the revision that stands, which is empty if there is none, and git's answer about the goal's scroll.
func (s *session) cloneOf(ctx context.Context, journal pastReader, g goal) (last *state.Revision, c fleet.Clone, err error) {
	last, err = journal.LastApplied(g.lineage)
	last = cmp.Or(last, &state.Revision{})
	switch {
	case err != nil:
	case g.saved != nil && g.saved.Body.Clone != nil:
		err = json.Unmarshal(g.saved.Body.Clone, &c)
	case g.saved != nil || g.scroll == nil || g.tries:
		c.Unknown = "the plan was not made of a checkout"
	case s.job != nil:
		c = s.job.Clone
	default:
		c = fleet.ReadClone(ctx, g.scroll.Dir).Compare(ctx, g.scroll.Dir, last.Run.Checkout.Commit)
	}
	s.clone = c
	return last, c, cmp.Or(err, ctx.Err())
}

// appliedClones returns nothing if the journal cannot be read. A command that needs the journal reports that itself.
func (s *session) appliedClones() (all fleet.AppliedClones) {
	_ = s.reading(func(r *state.Reader) (err error) {
		all, err = fleet.ReadAppliedClones(r)
		return err
	})
	return all
}

// checkScrollName is checkName, but it accepts the same scroll in another clone.
func (s *session) checkScrollName(ctx context.Context, journal pastReader, g goal, snap *state.Snapshot) error {
	taken := checkName(g.scroll, snap)
	if taken == nil {
		return nil
	}
	last, clone, err := s.cloneOf(ctx, journal, g)
	if err != nil || clone.IsSameScroll(last.Run.Checkout) {
		return err
	}
	return taken
}

// annotate adds to a plan the pause, its commit, and warnings about earlier runs. With --ff-only, it refuses an old checkout.
// git is not asked about a plan with nothing to do, which undoes nobody's work.
func (s *session) annotate(ctx context.Context, journal pastReader, g goal, p *plan.Plan) error {
	p.Paused = s.heededPause()
	if p.Empty() || g.lineage == port.UpgradeLineage || g.tries {
		return nil
	}
	last, clone, err := s.cloneOf(ctx, journal, g)
	if err != nil {
		return err
	}
	p.Checkout = clone.Checkout
	if clone.IsSameScroll(last.Run.Checkout) {
		p.Source, p.LastSource = "", ""
	}
	isOfATeam := last.Run.Checkout.Commit != "" || s.person(last.Run) != s.person(s.run("", nil))
	if g.back != nil && last.Number > p.Back && isOfATeam {
		p.Notes = append(p.Notes, "This rolls back "+s.describe(last)+".")
	}
	if g.back != nil || g.destroy {
		return nil
	}
	if old := s.checkAncestor(last, clone); old != nil && s.Bool("ff-only") {
		return old
	} else if old != nil && last.Run.Checkout.Commit != "" {
		warn(p, "git", port.Sentence(fmt.Errorf("%s. The plan may undo that work; %s", old.why, old.cure)))
	}
	isNewHere := last.Number == 0 || last.Run.Command == "destroy"
	if isNewHere && s.job != nil && s.job.Assigned {
		return warnOfOtherScrolls(journal, p)
	}
	return nil
}

// warn puts a warning about the whole plan before those about its glyphs.
func warn(p *plan.Plan, about, message string) {
	p.Warnings = slices.Insert(p.Warnings, 0, plan.Warning{Key: about, Message: message})
}

// An oldCheckoutError says that the commit which was last applied is no ancestor of the scroll's, or that git cannot tell.
type oldCheckoutError struct{ why, cure string }

func (e *oldCheckoutError) Error() string { return "refused by --ff-only: " + e.why }

// Hint returns the next step.
func (e *oldCheckoutError) Hint() string {
	return e.cure + "; if this is meant, as after a rewritten branch, apply once without --ff-only"
}

func (s *session) checkAncestor(last *state.Revision, c fleet.Clone) *oldCheckoutError {
	cure := "pull first"
	if c.Shallow {
		cure = "run git fetch --unshallow"
	} else if c.Commit == "" {
		cure = "apply from a clone that git can read"
	}
	switch applied := last.Run.Checkout.Commit; {
	case applied == "" && c.Commit == "":
		return &oldCheckoutError{c.Unknown, cure}
	case applied == "" || applied == c.Has:
		return nil
	case applied == c.Lacks:
		return &oldCheckoutError{"this checkout lacks " + s.describe(last), cure}
	}
	why := cmp.Or(c.Unknown, "that run has only just ended")
	return &oldCheckoutError{"it is not known whether this scroll has " + s.describe(last) + ": " + why, cure}
}

// describe names a revision's commit, person and time. All hosts of one run give the same words, so that their plans stay equal.
func (s *session) describe(r *state.Revision) string {
	subject := "the version that"
	if commit := r.Run.Checkout.Commit; commit != "" {
		subject = "commit " + plan.ShortCommit(commit) + ", which"
	}
	at, isOfFleet := fleet.RunTime(r.Run.Origin.Run)
	if !isOfFleet {
		at = r.At
	}
	return fmt.Sprintf("%s %s applied at %s", subject, s.person(r.Run), plan.Minute(at))
}

// person names who started a run.
func (s *session) person(r state.Run) string {
	switch name := cmp.Or(r.Origin.By, r.SudoUser); {
	case name != "":
		return name
	case r.UID == 0:
		return "root"
	case s.host.Booted:
		return s.host.UserName(r.UID)
	}
	return fmt.Sprint("uid ", r.UID) // a file tree has other users
}

// warnOfOtherScrolls names the scrolls that stay on a host to which the inventory gives a new one.
func warnOfOtherScrolls(journal pastReader, p *plan.Plan) error {
	snap, err := journal.Names()
	if err != nil {
		return err
	}
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(snap.Lineages))) {
		last, err := journal.LastApplied(name)
		if err != nil {
			return err
		}
		isApplied := last != nil && last.Run.Command != "destroy" && snap.Lineages[name].Source != ""
		if isApplied {
			warn(p, "inventory", fmt.Sprintf("The host also has the scroll %q, which stays. If it has moved from that one, undo it there: golem destroy --name %s",
				name, host.CommandText([]string{name})))
		}
	}
	return nil
}
