package apply

import (
	"context"
	"slices"

	"golem/plan"
	"golem/reconcilers/checks"
	"golem/state"
)

// journalChecks journals, with the intent of steps that change something, that their leaf's checks are due.
func (e *engine) journalChecks(tx *state.Tx, steps []*state.Step) error {
	for _, s := range steps {
		if !slices.ContainsFunc(s.Glyphs, func(part state.StepGlyph) bool { return part.Changed }) {
			continue
		}
		for _, c := range e.plan.ChecksOf(s.Leaf) {
			if err := e.journalDue(tx, dueID{c.Leaf, c.Name()}, s.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

// repeatChecks makes a leaf's checks due after triggers of the leaf fired, on behalf of the steps that called
// for those.
func (e *engine) repeatChecks(leaf string, fired []plan.Trigger) {
	if len(fired) == 0 {
		return
	}
	for _, c := range e.plan.ChecksOf(leaf) {
		id := dueID{leaf, c.Name()}
		for _, t := range fired {
			e.callers[id] = append(e.callers[id], e.callers[dueID{leaf, t.Name()}]...)
		}
		e.addDue(id, 0)
	}
}

// resetChecks clears a leaf's checks that only undone steps called for. A check that an earlier run left due,
// or that another leaf's step calls for, is due even if it held meanwhile: what it looked at is undone.
func (e *engine) resetChecks(leaf string, undone []*state.Step) {
	for _, s := range undone {
		e.undone[s.ID] = true
	}
	for _, c := range e.plan.ChecksOf(leaf) {
		id := dueID{leaf, c.Name()}
		if !slices.ContainsFunc(e.callers[id], func(step int64) bool { return !e.undone[step] }) {
			e.clearDue(id)
		} else if len(undone) > 0 {
			e.addDue(id, 0)
		}
	}
}

// runChecks makes a leaf's due checks, each as often as the leaf's policy allows.
func (e *engine) runChecks(ctx context.Context, leaf string) error {
	for _, c := range e.plan.ChecksOf(leaf) {
		id := dueID{leaf, c.Name()}
		if c.Left || !e.isDue(id) {
			continue
		}
		if !c.Skipped {
			text := checks.Text(c.Glyph)
			e.tell(Event{Type: "checking", Leaf: leaf, Message: text})
			end := e.progress.begin(Activity{Leaf: leaf, What: "check " + text})
			err := e.retry(ctx, leaf, "", func() error { return checks.Run(ctx, e.w, c.Glyph) })
			end()
			if err != nil {
				return err
			}
			e.report.leaf(leaf).held++
		}
		e.clearDue(id)
	}
	return nil
}
