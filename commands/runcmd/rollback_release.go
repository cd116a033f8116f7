package runcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/apply"
	"golem/apply/revisions"
	"golem/commands/command"
	"golem/commands/fleet/notes"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
	"golem/state"
)

// This file chooses the release that a rollback without --to undoes on this host. For --on, see fleet/rollback.go.

// chooseRelease sets g's revision. If the rollback must change nothing, it returns the explanation instead.
func (r *runner) chooseRelease(g *goal, selection revisions.Selection) (whyNot string, err error) {
	past, err := command.QueryJournal(r.env, func(journal *state.Reader) (*revisions.PastRuns, error) {
		return selection.ReadPastRuns(journal, g.lineage)
	})
	if err != nil {
		return "", err
	}
	hosts := []*revisions.PastRuns{past}
	choice, err := selection.Choose(hosts, nil)
	if err != nil {
		return "", err
	}
	release, hasApplyFailed := cmp.Or(choice.Release...), r.hasApplyFailed(g.lineage)
	switch {
	case release == nil && selection.Commit != "":
		return selection.NothingToUndo(hosts, hasApplyFailed)
	case release == nil: // revisions.FindTarget or the plan says why
		return "", nil
	case selection.Commit != "":
	case hasApplyFailed && !r.canOffer():
		return notes.FailedApplyText + " " + notes.GoFurtherText(release.Commit, "golem "+selection.UndoArgs(release)), nil
	case hasApplyFailed:
		g.notes = []string{notes.OfferText}
	case choice.Failed == nil:
	case r.canOffer() && release.Before > 0:
		if g.notes, err = r.withWayBack(g.lineage, choice.FailureNote("")); err != nil {
			return "", err
		}
	case selection.Choice != nil && !choice.Failed[0].IsInterrupted:
		return choice.FailureNote("golem " + selection.UndoArgs(release)), nil
	default: // apply.Run recovers the failed run if necessary, and explains why it goes no further
		return "", nil
	}
	if release.Before == 0 && !release.IsInterrupted { // otherwise apply.Run says so, after the recovery
		return "", revisions.NoEarlierRevisionError(g.lineage)
	}
	g.rollbackTo.To, g.chosenAt = release.Before, past.NewestRevision(g.lineage)
	return "", nil
}

// withWayBack returns a note, followed by the command that restores the data if a failed migration has left it changed.
func (r *runner) withWayBack(scroll, note string) ([]string, error) {
	return command.QueryJournal(r.env, func(journal *state.Reader) ([]string, error) {
		keys, wayBack, err := revisions.FindWayBack(r.env.Host, journal, scroll)
		if wayBack == "" {
			return []string{note}, err
		}
		return []string{note, fmt.Sprintf("The failed run may have migrated the data of %s, which older code does not mend. To restore that data instead, run: %s", keys, wayBack)}, nil
	})
}

// canOffer reports whether a person will approve the plan, so that a rollback may go further than a failed run.
func (r *runner) canOffer() bool {
	return r.env.Job == nil && !r.opts.isUnattended() && r.env.UI.CanAsk()
}

// hasApplyFailed reports whether the user's last apply from this directory, or of the named scroll, left no revision.
func (r *runner) hasApplyFailed(scroll string) bool {
	return r.env.Job == nil && len(notes.BesideJournal(r.env.JournalPath).FailedApplies(newCall(r.env).WithScroll(scroll), command.Now())) > 0
}

// reportNothingToUndo ends a rollback that changes nothing. It takes no lock, since the apply may have failed on that.
func (r *runner) reportNothingToUndo(scroll, why string) error {
	snap, err := r.env.SnapshotWithoutGlyphs()
	if err != nil {
		return err
	}
	r.report = apply.Nothing(&plan.Plan{Head: plan.Head{Name: scroll, Host: facts.Hostname(r.env.Host), Revision: snap.Revision(scroll)}})
	r.report.Notes = []string{why}
	if r.env.UI.JSON || r.env.UI.Quiet {
		return r.env.UI.NewDisplay(r.env.UI.Quiet, r.env.UI.JSON).ShowReport(r.report)
	}
	return r.env.UI.Printer().Say("No changes. %s", plan.Printable(why))
}

// excludeUndoneKeys keeps a plain rollback from bringing back a release that rollback --target has undone.
func (r *runner) excludeUndoneKeys(g *goal) error {
	if g.rollbackTo.To == 0 {
		return nil
	}
	return r.env.WithReader(func(journal *state.Reader) error {
		keys, err := revisions.KeysRolledBackBeyond(journal, g.lineage, g.rollbackTo.To)
		if len(keys) > 0 {
			r.opts.excludes = append(r.opts.excludes, keys...)
			g.notes = append(g.notes, "This leaves out "+port.SomeNames(keys)+", which an earlier rollback restored to an older revision.")
		}
		return err
	})
}

// describeRollback lists in p.Notes the undone revisions that have a git commit or were applied by another user. It
// fails if one of them came after golem chose the release, as while it waited for the lock.
func describeRollback(env *command.Env, journal historyReader, g goal, p *plan.Plan) error {
	undone, err := revisions.UndoneRevisions(journal, p.Name, p.Back)
	if err != nil {
		return err
	}
	if p.LeftOut != nil {
		if undone, err = revisionsTouchedBy(p, journal, undone); err != nil {
			return err
		}
	}
	var texts []string
	for _, rev := range undone {
		if g.chosenAt > 0 && rev.Number > g.chosenAt {
			return phrases.WithHint(fmt.Sprintf("roll back %s: a newer release has arrived meanwhile", p.Name), "look at golem history, and roll back again")
		}
		switch user := env.UserOf(rev.Run); {
		case rev.Run.Checkout.Commit == "" && user == env.UserOf(env.NewRun("", nil)):
		case rev.Run.Command == "destroy":
			texts = append(texts, "a destroy by "+user)
		default:
			texts = append(texts, describeRevision(env, rev))
		}
	}
	if len(texts) > 0 {
		p.Notes = append(p.Notes, "This rolls back "+strings.Join(slices.Compact(texts), "; and ")+".")
	}
	return nil
}

// revisionsTouchedBy returns those of the revisions that changed a key which p changes too.
func revisionsTouchedBy(p *plan.Plan, journal historyReader, all []*state.Revision) (touched []*state.Revision, err error) {
	planned := map[scrolls.Key]bool{}
	for c := range p.EachChange {
		planned[c.Key] = true
	}
	isPlanned := func(g state.StepGlyph) bool { return planned[g.Key] }
	for _, rev := range all {
		steps, err := journal.StepsOf(rev.Run.ID)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(steps, func(s *state.Step) bool { return slices.ContainsFunc(s.Glyphs, isPlanned) }) {
			touched = append(touched, rev)
		}
	}
	return touched, nil
}
