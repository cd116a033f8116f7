package apply

import (
	"errors"
	"fmt"
	"slices"

	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

// A Saved is the plan that a run is to enact, as a person approved it. If anything it rests on has changed
// since, the run ends before it touches anything.
type Saved struct {
	Journal  string // its id
	Revision int
	Prints   []plan.Fingerprint
	Moved    []string // what is known already to have changed
}

// A savedDiff lists how the journal has changed since a plan was saved.
type savedDiff struct {
	stale    []string // a sentence for each difference
	outdated bool     // the lineage has another revision
}

// checkSaved compares the journal with what the saved plan was made from, before anything is settled or
// refreshed. If it can, it leaves differences for compareSaved to tell, with those of the host.
func checkSaved(j *state.Journal, lineage string, saved *Saved) (diff savedDiff, err error) {
	snap, err := j.Snapshot()
	if err != nil {
		return diff, err
	}
	diff.stale = saved.Moved
	if snap.Journal != saved.Journal {
		diff.stale = append(diff.stale, "it was made with another journal")
	}
	if revision := snap.Revision(lineage); revision != saved.Revision {
		diff.stale = append(diff.stale, fmt.Sprintf("%s is at revision %d, but the plan was made at %d", lineage, revision, saved.Revision))
		diff.outdated = true
	}
	if snap.Dead != nil || slices.ContainsFunc(snap.Owed, func(s *state.Step) bool { return s.Lineage == lineage }) {
		return diff, &plan.StaleError{Why: append(diff.stale, "a run was interrupted since, or could not undo something: run golem recover")}
	}
	if snap.Pending != nil && len(diff.stale) > 0 {
		return diff, &plan.StaleError{Why: diff.stale}
	}
	return diff, checkPending(snap)
}

// compareSaved compares what the plan rests on with what the saved one rested on. planErr says why no plan
// could be made; nil: there is one.
func (pl *planner) compareSaved(planErr error) error {
	if pl.Saved == nil || Interrupted(planErr) {
		return planErr
	}
	stale := pl.saved.stale
	if planErr == nil {
		prints, err := pl.plan.Prints()
		if err != nil {
			return err
		}
		compare := plan.Moved
		if pl.saved.outdated { // which is told already
			compare = plan.MovedOnHost
		}
		stale = append(stale, compare(pl.Saved.Prints, prints)...)
	} else if wrong, ok := errors.AsType[*scrolls.Diagnostics](planErr); ok { // it could be made once
		for _, one := range wrong.Told() {
			stale = append(stale, "it no longer works: "+one.Detail)
		}
	} else if len(stale) == 0 {
		return planErr
	}
	if len(stale) > 0 {
		return &plan.StaleError{Why: stale}
	}
	return nil
}
