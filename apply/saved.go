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

// checkSaved compares the journal with what the saved plan was made from, before anything is settled or
// refreshed. If it can, it leaves differences for compareSaved to tell, with those of the host.
func (e *engine) checkSaved() error {
	snap, err := e.Journal.Snapshot()
	if err != nil {
		return err
	}
	e.stale = e.Saved.Moved
	if snap.Journal != e.Saved.Journal {
		e.stale = append(e.stale, "it was made with another journal")
	}
	if revision := snap.Revision(e.Lineage); revision != e.Saved.Revision {
		e.stale = append(e.stale, fmt.Sprintf("%s is at revision %d, but the plan was made at %d", e.Lineage, revision, e.Saved.Revision))
		e.outdated = true
	}
	if snap.Dead != nil || slices.ContainsFunc(snap.Owed, func(s *state.Step) bool { return s.Lineage == e.Lineage }) {
		return &plan.StaleError{Why: append(e.stale, "a run was interrupted since, or could not undo something: run golem recover")}
	}
	if snap.Pending != nil && len(e.stale) > 0 {
		return &plan.StaleError{Why: e.stale}
	}
	return checkPending(snap)
}

// compareSaved compares what the plan rests on with what the saved one rested on. planErr says why no plan
// could be made; nil: there is one.
func (e *engine) compareSaved(planErr error) error {
	if e.Saved == nil || Interrupted(planErr) {
		return planErr
	}
	stale := e.stale
	if planErr == nil {
		prints, err := e.plan.Prints()
		if err != nil {
			return err
		}
		compare := plan.Moved
		if e.outdated { // which is told already
			compare = plan.MovedOnHost
		}
		stale = append(stale, compare(e.Saved.Prints, prints)...)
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
