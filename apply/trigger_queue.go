package apply

import (
	"slices"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/state"
)

// A dueID names a trigger or check of the lineage. Two leaves may make the same check.
type dueID struct{ leaf, name string }

func dueIDOf(t plan.Trigger) dueID { return dueID{t.Leaf, t.Name()} }

// A dueSet holds the triggers and checks of a lineage that must still run, and keeps the journal up to date with them.
type dueSet struct {
	lineage string
	writer  *journalWriter
	due     map[dueID]state.Due
}

// newDueSet selects a lineage's entries from all due triggers and checks in the journal.
func newDueSet(lineage string, all []state.Due, writer *journalWriter) *dueSet {
	s := &dueSet{lineage, writer, map[dueID]state.Due{}}
	for _, d := range all {
		if d.Lineage == lineage {
			s.due[dueID{d.Leaf, d.Name}] = d
		}
	}
	return s
}

func (s *dueSet) isDue(id dueID) bool {
	_, ok := s.due[id]
	return ok
}

// addDue makes a trigger or check due, unless it is. The next commit journals that.
func (s *dueSet) addDue(id dueID, step int64) {
	if !s.isDue(id) {
		d := state.Due{Lineage: s.lineage, Leaf: id.leaf, Name: id.name, Step: step}
		s.due[id] = d
		s.writer.enqueue(func(tx *state.Tx) error { return tx.SetDue(d) })
	}
}

// clearDue notes that a trigger or check ran, or need not. The next commit journals that.
func (s *dueSet) clearDue(id dueID) {
	if d, ok := s.due[id]; ok {
		s.writer.enqueue(func(tx *state.Tx) error { return tx.ClearDue(d) })
		delete(s.due, id)
	}
}

// earlierRun stands for the step that called for a trigger or check in an earlier run.
const earlierRun int64 = 0

// A triggerQueue has the triggers and checks of a lineage that must still run, and the steps that called for them. It
// runs none of them: triggers.go and check.go do.
type triggerQueue struct {
	*dueSet
	plan    *plan.Plan
	callers map[dueID][]int64 // the steps that called for each, in order
	heard   map[dueID]int     // for how many of its callers a trigger has fired
	undone  map[int64]bool    // the steps that were undone
}

// inheritDue moves the triggers and checks that earlier runs left due to their leaves in the plan, and clears
// those that nobody declares any more.
func newTriggerQueue(p *plan.Plan, due *dueSet) *triggerQueue {
	q := &triggerQueue{dueSet: due, plan: p, callers: map[dueID][]int64{}, heard: map[dueID]int{}, undone: map[int64]bool{}}
	for _, d := range q.plan.LeftDue {
		id := dueID{d.Leaf, d.Name}
		q.callers[id] = []int64{earlierRun}
		q.addDue(id, d.Step)
	}
	for id := range q.due {
		if len(q.callers[id]) == 0 {
			q.clearDue(id)
		}
	}
	return q
}

func (q *triggerQueue) empty() bool { return len(q.due) == 0 }

// fired notes that a trigger has fired for all steps that called for it so far.
func (q *triggerQueue) fired(t plan.Trigger) {
	id := dueIDOf(t)
	q.heard[id] = len(q.callers[id])
	q.clearDue(id)
}

// lead makes the followers of a trigger due that has run, on behalf of the steps that called for it.
func (q *triggerQueue) lead(t plan.Trigger) {
	for _, follower := range q.plan.Followers(t) {
		id := dueIDOf(follower)
		q.callers[id] = append(q.callers[id], q.callers[dueIDOf(t)]...)
		q.addDue(id, 0)
	}
}

// triggerDue is isDue of a declared trigger.
func (q *triggerQueue) triggerDue(id string) bool {
	t := q.plan.Trigger(id)
	return t != nil && q.isDue(dueIDOf(*t))
}

// journalDue journals that a step calls for a trigger or check. One that is due already stays due on behalf of the step
// that called for it first.
func (q *triggerQueue) journalDue(tx *state.Tx, id dueID, step int64) error {
	q.callers[id] = append(q.callers[id], step)
	if q.isDue(id) {
		return nil
	}
	d := state.Due{Lineage: q.lineage, Leaf: id.leaf, Name: id.name, Step: step}
	if err := tx.SetDue(d); err != nil {
		return err
	}
	q.due[id] = d
	return nil
}

// journalCalls journals, with the intent of steps, the triggers and checks that they call for.
func (q *triggerQueue) journalCalls(tx *state.Tx, steps []*state.Step) error {
	if err := q.journalChecks(tx, steps); err != nil {
		return err
	}
	for _, t := range q.plan.Triggers {
		for _, s := range steps {
			if !slices.ContainsFunc(s.Glyphs, t.Calls) {
				continue
			}
			if err := q.journalDue(tx, dueIDOf(t), s.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

// calledBy lists the triggers that steps call for: those of a leaf, or, late, all.
func calledBy(triggers []plan.Trigger, steps []*state.Step, leaf string, late bool) []plan.Trigger {
	called := map[string]bool{}
	for _, t := range triggers {
		if slices.ContainsFunc(steps, func(s *state.Step) bool { return slices.ContainsFunc(s.Glyphs, t.Calls) }) {
			called[t.ID()] = true
		}
	}
	fire, _ := plan.Firing(triggers, func(name string) bool { return called[name] }, leaf, late)
	return fire
}

// resetTriggers brings the triggers of other leaves up to steps of a leaf that were undone. One that only such
// steps called for has nothing to fire for. One that has fired for them has to fire again.
func (q *triggerQueue) resetTriggers(leaf string, undone []*state.Step) {
	for _, s := range undone {
		q.undone[s.ID] = true
	}
	for _, t := range q.plan.Triggers {
		id := dueIDOf(t)
		wasUndone := func(step int64) bool { return q.undone[step] }
		switch calls := q.callers[id]; {
		case t.Leaf == leaf || !slices.ContainsFunc(undone, func(s *state.Step) bool { return slices.Contains(calls, s.ID) }):
		case slices.ContainsFunc(calls[:q.heard[id]], wasUndone):
			q.addDue(id, 0)
		case !slices.ContainsFunc(calls, func(step int64) bool { return !q.undone[step] }):
			q.clearDue(id)
		}
	}
}

// resetStep brings a trigger that does not fire again up to the rollback of its leaf. It is due if any step called for it that
// still stands.
func (q *triggerQueue) resetStep(t plan.Trigger, undone []*state.Step) {
	id := dueIDOf(t)
	stands := func(caller int64) bool {
		return !q.undone[caller] && !slices.ContainsFunc(undone, func(s *state.Step) bool { return s.ID == caller })
	}
	if slices.ContainsFunc(q.callers[id], stands) {
		q.addDue(id, 0)
	} else {
		q.clearDue(id)
	}
}

// clearRead clears the triggers of a turn that started its unit after all changes so far.
func (q *triggerQueue) clearRead(t *port.Turn) {
	for _, trigger := range q.plan.Triggers {
		if t.ReadsChanges && slices.ContainsFunc(t.Step.Glyphs, func(part state.StepGlyph) bool { return part.Key == trigger.Glyph.Key }) {
			q.clearDue(dueIDOf(trigger))
		}
	}
}

// journalChecks journals, with the intent of steps that change something, that their leaf's checks are due.
func (q *triggerQueue) journalChecks(tx *state.Tx, steps []*state.Step) error {
	for _, s := range steps {
		if !slices.ContainsFunc(s.Glyphs, func(part state.StepGlyph) bool { return part.Changed }) {
			continue
		}
		for _, c := range q.plan.ChecksOf(s.Leaf) {
			if err := q.journalDue(tx, dueID{c.Leaf, c.Name()}, s.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

// repeatChecks makes a leaf's checks due after triggers of the leaf fired, on behalf of the steps that called
// for those.
func (q *triggerQueue) repeatChecks(leaf string, fired []plan.Trigger) {
	if len(fired) == 0 {
		return
	}
	for _, c := range q.plan.ChecksOf(leaf) {
		id := dueID{leaf, c.Name()}
		for _, t := range fired {
			q.callers[id] = append(q.callers[id], q.callers[dueID{leaf, t.Name()}]...)
		}
		q.addDue(id, 0)
	}
}

// resetChecks clears a leaf's checks that only undone steps called for. A check that an earlier run left due,
// or that another leaf's step calls for, is due even if it held meanwhile: the state that it saw is undone.
func (q *triggerQueue) resetChecks(leaf string, undone []*state.Step) {
	for _, s := range undone {
		q.undone[s.ID] = true
	}
	for _, c := range q.plan.ChecksOf(leaf) {
		id := dueID{leaf, c.Name()}
		if !slices.ContainsFunc(q.callers[id], func(step int64) bool { return !q.undone[step] }) {
			q.clearDue(id)
		} else if len(undone) > 0 {
			q.addDue(id, 0)
		}
	}
}
