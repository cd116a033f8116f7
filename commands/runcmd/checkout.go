package runcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/secrets"
	"golem/commands/status"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// This file compares the scroll's git checkout with the commit that was last applied to the host.

// A historyReader is a state.Reader or a state.Journal.
type historyReader interface {
	AppliedSecretKey() (state.SecretKey, error)
	LastApplied(lineage string) (*state.Revision, error)
	Meta(name string) (string, error)
	Names() (*state.Snapshot, error)
	Revisions(lineage string) ([]*state.Revision, error)
	Revision(lineage string, number int) (*state.Revision, error)
	StepsOf(run int64) ([]*state.Step, error)
}

// readCheckout returns the last applied revision (a zero Revision if there is none), and the git state of g's scroll
// compared with that revision. It also stores the git state in pl.clone.
func (pl *planner) readCheckout(ctx context.Context, journal historyReader, g goal) (last *state.Revision, c fleet.Clone, err error) {
	last, err = journal.LastApplied(g.lineage)
	last = cmp.Or(last, &state.Revision{})
	switch {
	case err != nil:
	case g.saved != nil && g.saved.Body.Clone != nil:
		err = json.Unmarshal(g.saved.Body.Clone, &c)
	case g.saved != nil || g.scroll == nil || g.isTry:
		c.Unknown = "the plan was not made of a checkout"
	case pl.env.Job != nil:
		c = pl.env.Job.Clone
	default:
		var match status.Match
		match, err = status.ReadMatch(pl.env.JournalPath, journal, g.lineage)
		c = fleet.ReadClone(ctx, g.scroll.Dir).CompareWithHost(ctx, g.scroll.Dir, last.Run.Checkout.Commit, match.Commit).MarkDirty(ctx, g.scroll)
	}
	pl.clone = c
	return last, c, cmp.Or(err, ctx.Err())
}

// loadClone reads the scroll's git state into pl.clone. Call it for an empty plan, for which annotate skips git.
func (pl *planner) loadClone(ctx context.Context, g goal) error {
	return pl.env.WithReader(func(journal *state.Reader) error {
		_, _, err := pl.readCheckout(ctx, journal, g)
		return err
	})
}

// checkScrollName rejects an unnamed scroll whose default name was already applied from another directory. It makes an
// exception for the same scroll in another clone of the git repository.
func (pl *planner) checkScrollName(ctx context.Context, journal historyReader, g goal, snap *state.Snapshot) error {
	taken := checkDefaultName(g.scroll, snap)
	if taken == nil {
		return nil
	}
	last, clone, err := pl.readCheckout(ctx, journal, g)
	if err != nil || clone.IsSameScroll(last.Run.Checkout) {
		return err
	}
	return taken
}

// checkDefaultName rejects an unnamed scroll if a scroll in another directory already uses its default name.
func checkDefaultName(scroll *scrolls.Scroll, snap *state.Snapshot) error {
	if scroll == nil || !scroll.Defaulted {
		return nil
	}
	if l := snap.Lineages[scroll.Name]; l != nil && l.Dir != "" && l.Dir != scroll.Dir {
		return phrases.WithHint(
			fmt.Sprintf("the name %q was defaulted when it was first applied from %s, and this scroll lies in %s", scroll.Name, l.Dir, scroll.Dir),
			fmt.Sprintf("write name = %q in the scroll if it is the same one, or another name if it is not", scroll.Name),
		)
	}
	return nil
}

// annotate adds the host's pause, the scroll's commit and warnings about earlier runs to p. It may refuse an
// outdated checkout. It does not run git for an empty plan, which cannot undo anybody's work.
func (pl *planner) annotate(ctx context.Context, journal historyReader, g goal, p *plan.Plan) error {
	p.Paused = pl.opts.effectivePause(pl.env)
	if p.Empty() || g.lineage == port.UpgradeLineage || g.isTry {
		return nil
	}
	if err := dropWarningsIfKeyIsBack(pl.env, journal, p); err != nil {
		return err
	}
	ofBuild, err := secrets.BuildWarnings(pl.env.Host, journal, g.desiredScroll(), p)
	if err != nil {
		return err
	}
	p.Warnings = slices.Insert(p.Warnings, 0, ofBuild...)
	last, clone, err := pl.readCheckout(ctx, journal, g)
	if err != nil {
		return err
	}
	p.Checkout = clone.Checkout
	p.Checkout.Partial = p.LeftOut != nil
	if clone.IsSameScroll(last.Run.Checkout) {
		p.Source, p.LastSource = "", ""
	}
	if g.rollbackTo != nil {
		p.Notes = append(p.Notes, g.notes...)
		return describeRollback(pl.env, journal, g, p)
	}
	if g.destroy {
		return nil
	}
	if g.scroll.IsLeaving() {
		p.Notes = append(p.Notes, "The inventory no longer lists the scroll "+g.lineage+" for this host.")
	}
	if err := pl.judgeCheckout(journal, last, clone, p); err != nil {
		return err
	}
	if len(clone.DirtyFiles) > 0 {
		p.Notes = append(p.Notes, fmt.Sprintf("Not committed: %s. golem records this release as %s.", port.SomeNames(clone.DirtyFiles), plan.ShortCommit(clone.Commit)))
	}
	if err := noteUndoneCommit(journal, last, p); err != nil {
		return err
	}
	isNewHere := last.Number == 0 || last.Run.Command == "destroy"
	if pl.env.Job == nil {
		return nil
	}
	if pl.env.Job.Outcome.IsNew = isNewHere; isNewHere && pl.env.Job.IsScrollAssigned && g.scroll.List == nil { // a list has its own notes
		return warnOfOtherScrolls(journal, p, pl.env.Job.Siblings)
	}
	return nil
}

// judgeCheckout refuses a checkout that may lack the last applied commit, or warns of it. --ff-only refuses each such
// checkout. Without that flag, a run that nobody reviews refuses an ancestor of that commit, unless it only repairs drift.
func (pl *planner) judgeCheckout(journal historyReader, last *state.Revision, clone fleet.Clone, p *plan.Plan) error {
	old, applied := checkAncestor(pl.env, last, clone), last.Run.Checkout.Commit
	if old == nil {
		return nil
	}
	match, err := status.ReadMatch(pl.env.JournalPath, journal, p.Name)
	if err != nil {
		return err
	}
	// A clone that has not fetched lacks the applied commit, but the host has recorded that commit's ancestors.
	old.isAncestor = applied != "" && (clone.Precedes == applied || match.HasAncestor(clone.Commit))
	undoesWork := old.isAncestor && last.Run.Command != "destroy" && !onlyRepairs(p)
	switch {
	case pl.opts.ffOnly.Value:
		return old
	case undoesWork && pl.isUnreviewed && !pl.opts.ffOnly.IsSet:
		old.why, old.advice = "this checkout is older than "+describeRevision(pl.env, last), "pull first"
		old.isUnasked = true
		return old
	case applied != "":
		prependWarning(p, "git", port.Sentence(fmt.Errorf("%s. The plan may undo that work; %s", old.why, old.advice)))
	}
	return nil
}

func onlyRepairs(p *plan.Plan) bool {
	for c := range p.EachChange {
		if c.Op != state.Repair {
			return false
		}
	}
	return true
}

// head returns the commit that is checked out for g's scroll, or "".
func (pl *planner) head(ctx context.Context, g goal) string {
	switch {
	case !pl.opts.appliesScroll() || g.scroll == nil || g.isTry:
		return ""
	case pl.env.Job != nil:
		return pl.env.Job.Clone.Head()
	}
	return fleet.HeadCommit(ctx, g.scroll.Dir)
}

// addInventoryNotes adds the inventory's notes on this host to the plan of a local apply. Other runs print them once for all plans.
func (pl *planner) addInventoryNotes(p *plan.Plan) {
	isOnlyPlan := pl.env.Job == nil && pl.opts.step == nil
	if isOnlyPlan && pl.opts.appliesScroll() && !pl.env.UI.Quiet {
		p.Notes = append(p.Notes, pl.loader.LocalNotes()...)
	}
}

// noteUndoneCommit says in p.Notes if the plan applies a commit that the last applied revision has rolled back.
func noteUndoneCommit(journal historyReader, last *state.Revision, p *plan.Plan) error {
	if last.Run.Command != state.CommandRollback {
		return nil
	}
	all, err := journal.Revisions(p.Name)
	if status.ReadReleases(all, status.Match{}).HasUndone(status.Release{Commit: p.Checkout.Commit}) {
		p.Notes = append(p.Notes, "Commit "+plan.ShortCommit(p.Checkout.Commit)+" was rolled back on this host, and this plan applies it again.")
	}
	return err
}

// prependWarning puts a warning about the whole plan before the warnings about single glyphs.
func prependWarning(p *plan.Plan, about, message string) {
	p.Warnings = slices.Insert(p.Warnings, 0, plan.Warning{Key: about, Message: message})
}

// An outdatedCheckoutError reports that the git checkout lacks, or may lack, the commit last applied to the host.
type outdatedCheckoutError struct {
	why, advice string
	isAncestor  bool // the checkout's commit is an ancestor of the applied one
	isUnasked   bool // the run has no --ff-only
}

func (e *outdatedCheckoutError) Error() string {
	if e.isUnasked {
		return "not applied: " + e.why
	}
	return "refused by --ff-only: " + e.why
}

// Hint says how to update the checkout.
func (e *outdatedCheckoutError) Hint() string {
	if e.isAncestor {
		return e.advice + "; if the older commit is meant, apply with --ff-only=false"
	}
	return e.advice + "; if this is meant, as after a rewritten branch, apply once without --ff-only"
}

// checkAncestor returns nil if checkout c contains the git commit of the last applied revision. If that revision
// recorded no commit, c only has to be at some commit.
func checkAncestor(env *command.Env, last *state.Revision, c fleet.Clone) *outdatedCheckoutError {
	advice := "pull first"
	if c.Shallow {
		advice = "run git fetch --unshallow"
	} else if c.Commit == "" {
		advice = "apply from a clone that git can read"
	}
	switch applied := last.Run.Checkout.Commit; {
	case applied == "" && c.Commit == "":
		return &outdatedCheckoutError{why: c.Unknown, advice: advice}
	case applied == "" || applied == c.Has:
		return nil
	case applied == c.Lacks:
		return &outdatedCheckoutError{why: "this checkout lacks " + describeRevision(env, last), advice: advice}
	}
	why := cmp.Or(c.Unknown, "that run has only just ended")
	return &outdatedCheckoutError{why: "it is not known whether this scroll has " + describeRevision(env, last) + ": " + why, advice: advice}
}

// describeRevision names a revision's commit, user and time. All hosts of one rollout produce the same text, so that
// their plans still compare equal.
func describeRevision(env *command.Env, r *state.Revision) string {
	subject := "the version that"
	if commit := r.Run.Checkout.Commit; commit != "" {
		subject = "commit " + plan.ShortCommit(commit) + ", which"
	}
	at, isOfFleet := fleet.RunStartTime(r.Run.Origin.Run)
	if !isOfFleet {
		at = r.At
	}
	return fmt.Sprintf("%s %s applied at %s", subject, env.UserOf(r.Run), plan.Minute(at))
}

// warnOfOtherScrolls warns in p of each scroll that stays applied when the inventory assigns the host a new scroll.
// assigned names the host's other scrolls in the inventory.
func warnOfOtherScrolls(journal historyReader, p *plan.Plan, assigned []string) error {
	snap, err := journal.Names()
	if err != nil {
		return err
	}
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(snap.Lineages))) {
		last, err := journal.LastApplied(name)
		if err != nil {
			return err
		}
		listing, err := state.ListingRow.Of(name).Text(journal) // such a scroll has its own note, or has left
		if err != nil {
			return err
		}
		isApplied := last != nil && last.Run.Command != "destroy" && snap.Lineages[name].Source != ""
		if isApplied && listing == "" && !slices.Contains(assigned, name) {
			prependWarning(p, "inventory", fmt.Sprintf("The host also has the scroll %q, which stays. If it has moved from that one, undo it there: golem destroy --name %s",
				name, host.CommandText([]string{name})))
		}
	}
	return nil
}
