package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/state"
)

// A Bar keeps a run that nobody watches from repeating a change that was rolled back (ADR 0104). Options.Again lifts all bars.
// bars_upgrade.go, bars_scroll.go and bars_leaf.go find them in the journal.
type Bar struct {
	Lineage  string    `json:"lineage"`
	Revision int       `json:"revision"`         // that had the change, or rolled it back
	Leaves   []string  `json:"leaves,omitempty"` // none for a whole scroll or upgrade
	Reason   string    `json:"reason"`
	Until    time.Time `json:"until,omitzero"` // zero if time does not end the bar

	hint string
	// refusal ends an unattended run before it begins. Without one, only Options.NoRepeat heeds the bar, and leaves leaves out.
	refusal error
	// repeatedBy returns the leaves of a run that would repeat the change.
	repeatedBy func(*planner) ([]string, error)
}

func (b Bar) Error() string { return b.Reason }

// Hint says how to go on.
func (b Bar) Hint() string { return b.hint }

// findBars returns the bars that come of some revisions of a lineage.
func findBars(j checkJournal, lineage string, all []*state.Revision, now time.Time) ([]Bar, error) {
	notes, err := readBarNotes(j, lineage)
	if err != nil {
		return nil, err
	}
	if lineage == port.UpgradeLineage {
		return upgradeBars(j, all, notes.Blameless)
	}
	return slices.Concat(returnBars(all), rollbackBars(j, all), leafBars(lineage, notes.Attempts, now)), nil
}

// bars returns the bars that this run has to heed.
func (pl *planner) bars() (bars []Bar, err error) {
	var all []*state.Revision
	switch {
	case pl.Again, pl.Destroy, pl.Scroll == nil, pl.Back != nil, pl.plan.Empty(), pl.plan.Pending != nil:
		return nil, nil
	case pl.NoRepeat, pl.Unattended && pl.plan.Upgrade != nil:
		all, err = pl.Journal.Revisions(pl.Lineage)
	case pl.Unattended && pl.Run.Digest != "":
		all, err = pl.Journal.RevisionsOf(pl.Lineage, pl.Run.Digest)
	default:
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	bars, err = findBars(pl.Journal, pl.Lineage, all, pl.Now())
	return slices.DeleteFunc(bars, func(b Bar) bool { return b.refusal == nil && !pl.NoRepeat }), err
}

// heedBars refuses the run, or takes the barred leaves out of its plan. It reports whether the run goes on.
func (pl *planner) heedBars(ctx context.Context) error {
	bars, err := pl.bars()
	if err != nil {
		return err
	}
	barred := map[string]error{}
	for _, bar := range bars {
		leaves, err := bar.repeatedBy(pl)
		if err != nil {
			return err
		}
		if len(leaves) > 0 && bar.refusal != nil {
			return bar.refusal
		}
		for _, leaf := range leaves {
			if barred[leaf] == nil {
				barred[leaf] = bar
			}
		}
	}
	if len(barred) == 0 {
		return nil
	}
	return pl.leaveOut(ctx, barred)
}

// leaveOut plans the run again without some leaves, and without the leaves that need them. It reports whether any work is left.
func (pl *planner) leaveOut(ctx context.Context, barred map[string]error) error {
	for _, leaf := range pl.Scroll.Leaves { // a leaf stands below the leaves that it needs
		at := slices.IndexFunc(leaf.Needs, func(need string) bool { return barred[need] != nil })
		if at >= 0 && barred[leaf.Path] == nil {
			barred[leaf.Path] = Bar{Reason: "it needs " + leaf.Needs[at] + ", which is left out"}
		}
	}
	var out, rest []string
	for _, leaf := range actingLeaves(pl.plan) {
		if barred[leaf] == nil {
			rest = append(rest, leaf)
			continue
		}
		out, pl.lacking[leaf] = append(out, leaf), barred[leaf]
	}
	if len(rest) > 0 {
		err := pl.planWithout(ctx, out)
		if err == nil || ctx.Err() != nil {
			return ctx.Err()
		}
		for _, leaf := range rest {
			pl.lacking[leaf] = Bar{Reason: fmt.Sprintf("it cannot be applied without %s: %s", port.AndList(out), oneLine(err))}
		}
	}
	pl.plan = &plan.Plan{Head: pl.plan.Head}
	pl.plan.Recovers = nil
	pl.report.begin(pl.plan)
	pl.allBlocked = true
	return nil
}

// planWithout replaces the plan by one that excludes some leaves.
func (pl *planner) planWithout(ctx context.Context, leaves []string) error {
	if pl.Saved != nil {
		return errors.New("a saved plan is applied whole")
	}
	choice := plan.Choice{Excludes: leaves}
	if pl.Choice != nil {
		choice = plan.Choice{Targets: pl.Choice.Targets, Excludes: slices.Concat(pl.Choice.Excludes, leaves)}
	}
	first, world := pl.plan, pl.w
	pl.Choice, pl.Refreshed = &choice, true
	if err := pl.observe(ctx); err != nil {
		return err
	}
	world.Close()
	pl.plan.Unplanned, pl.report.Unplanned = first.Unplanned, first.Unplanned
	pl.plan.Notes = append(pl.plan.Notes, "--no-repeat leaves out "+port.AndList(leaves)+", because of an earlier rollback.")
	return nil
}

// actingLeaves lists the leaves of the plan that have something to do.
func actingLeaves(p *plan.Plan) (paths []string) {
	for _, leaf := range p.Leaves {
		if acts(p, leaf) || leaf.CountChanges() > 0 {
			paths = append(paths, leaf.Path)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// isBarred reports whether a bar has kept the leaf out of the run.
func (l *LeafReport) isBarred() bool {
	return len(l.Failures) > 0 && errors.As(l.Failures[0].err, new(Bar))
}

// barNotes are the facts about failed runs that their revisions lack.
type barNotes struct {
	Attempts []failedAttempt `json:"attempts,omitempty"`
	// Blameless are the revisions of upgrades after whose rollback the host failed alike.
	Blameless []int `json:"blameless,omitempty"`
}

func readBarNotes(j metaReader, lineage string) (notes barNotes, err error) {
	err = state.FailuresRow.Of(lineage).Load(j, &notes)
	for i, a := range notes.Attempts {
		if a.IsFlat { // the lineage may have been renamed since
			notes.Attempts[i].Leaves = []string{lineage}
		}
	}
	return notes, err
}

// noteBars has the commit of this run update the barNotes.
func (e *engine) noteBars() error {
	notes, err := readBarNotes(e.Journal, e.Lineage)
	if err != nil {
		return err
	}
	hasNews := len(notes.Attempts) > 0
	if e.plan.Upgrade == nil {
		notes.Attempts, err = e.failedAttempts(notes.Attempts)
	} else if e.report.failsAlike() {
		notes.Blameless, hasNews = append(lastOf(notes.Blameless, undoneScope), e.plan.Revision+1), true
	}
	if hasNews || len(notes.Attempts) > 0 {
		e.writer.enqueue(func(tx *state.Tx) error { return state.FailuresRow.Of(e.Lineage).Store(tx, notes) })
	}
	return err
}

// lastOf returns the last n elements of a list, or all if it has fewer.
func lastOf[T any](all []T, n int) []T { return all[max(0, len(all)-n):] }
