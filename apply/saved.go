package apply

import (
	"errors"
	"fmt"
	"slices"

	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

// Saved identifies a saved plan that the user has approved. If any of its inputs has changed since, the run ends
// without changing anything.
type Saved struct {
	Journal  string // the journal's id
	Revision int
	Prints   []plan.Fingerprint
	Moved    []string // differences that the caller has already found
}

// A savedDiff lists how the journal has changed since a plan was saved.
type savedDiff struct {
	reasons        []string // a sentence for each difference
	hasNewRevision bool
}

// checkSaved compares the journal with the one that the saved plan was made from. Where planning is still safe, it
// returns the differences without an error, so that compareSaved can report them together with the host's.
func checkSaved(j *state.Journal, lineage string, saved *Saved) (diff savedDiff, err error) {
	snap, err := j.Snapshot()
	if err != nil {
		return diff, err
	}
	diff.reasons = saved.Moved
	if snap.Journal != saved.Journal {
		diff.reasons = append(diff.reasons, "it was made with another journal")
	}
	if revision := snap.Revision(lineage); revision != saved.Revision {
		diff.reasons = append(diff.reasons, fmt.Sprintf("%s is at revision %d, but the plan was made at %d", lineage, revision, saved.Revision))
		diff.hasNewRevision = true
	}
	if snap.Dead != nil || slices.ContainsFunc(snap.Owed, func(s *state.Step) bool { return s.Lineage == lineage }) {
		return diff, &plan.StaleError{Why: append(diff.reasons, "a run was interrupted since, or could not undo something: run golem recover")}
	}
	if snap.Pending != nil && len(diff.reasons) > 0 {
		return diff, &plan.StaleError{Why: diff.reasons}
	}
	return diff, checkNonePending(snap)
}

// compareSaved returns a plan.StaleError if the new plan differs from the saved one. planErr is the error from
// planning, if any.
func (pl *planner) compareSaved(planErr error) error {
	if pl.Saved == nil || Interrupted(planErr) {
		return planErr
	}
	stale := pl.saved.reasons
	if planErr == nil {
		prints, err := pl.plan.Prints()
		if err != nil {
			return err
		}
		compare := plan.Moved
		if pl.saved.hasNewRevision { // the journal's differences are already listed
			compare = plan.MovedOnHost
		}
		stale = append(stale, compare(pl.Saved.Prints, prints)...)
	} else if wrong, ok := errors.AsType[*scrolls.Diagnostics](planErr); ok { // planning succeeded when the plan was saved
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
