package apply

import (
	"encoding/json"
	"slices"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/state"
)

// A dueID identifies a trigger or check in a lineage. It includes the leaf, because two leaves may declare the same
// check.
type dueID struct{ leaf, name string }

func dueIDOf(t plan.Trigger) dueID { return dueID{t.Leaf, t.Name()} }

// A dueSet holds the triggers and checks of a lineage that must still run, and keeps the journal up to date with them.
type dueSet struct {
	lineage string
	writer  *journalWriter
	due     map[dueID]state.Due
	bodies  map[dueID]json.RawMessage // see plan.Trigger.DueBody
}

func newDueSet(lineage string, all []state.Due, writer *journalWriter) *dueSet {
	s := &dueSet{lineage, writer, map[dueID]state.Due{}, map[dueID]json.RawMessage{}}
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

// addDue marks a trigger or check as due. The next commit journals that.
func (s *dueSet) addDue(id dueID, step int64) {
	if !s.isDue(id) {
		d := state.Due{Lineage: s.lineage, Leaf: id.leaf, Name: id.name, Step: step, Body: s.bodies[id]}
		s.due[id] = d
		s.writer.enqueue(func(tx *state.Tx) error { return tx.SetDue(d) })
	}
}

// clearDue removes a trigger or check that has run or is no longer needed. The next commit journals that.
func (s *dueSet) clearDue(id dueID) {
	if d, ok := s.due[id]; ok {
		s.writer.enqueue(func(tx *state.Tx) error { return tx.ClearDue(d) })
		delete(s.due, id)
	}
}

// stepOfEarlierRun replaces the step id for a trigger or check that an earlier run requested.
const stepOfEarlierRun int64 = 0

// A triggerQueue holds the triggers and checks that must still run, and the steps that requested them. triggers.go and
// check.go run them.
type triggerQueue struct {
	*dueSet
	plan           *plan.Plan
	requesters     map[dueID][]int64 // the ids of the requesting steps, in order
	servedRequests map[dueID]int     // how many of its requesters a trigger has already fired for
	undone         map[int64]bool    // the steps that were undone
}

// newTriggerQueue returns the queue for a plan. It assigns the triggers and checks that earlier runs left due to their
// current leaves, and clears those that are no longer declared.
func newTriggerQueue(p *plan.Plan, due *dueSet) *triggerQueue {
	q := &triggerQueue{dueSet: due, plan: p, requesters: map[dueID][]int64{}, servedRequests: map[dueID]int{}, undone: map[int64]bool{}}
	for _, t := range p.Triggers {
		q.bodies[dueIDOf(t)] = t.DueBody()
	}
	for _, d := range q.plan.LeftDue {
		id := dueID{d.Leaf, d.Name}
		q.requesters[id] = []int64{stepOfEarlierRun}
		q.addDue(id, d.Step)
	}
	for id := range q.due {
		if len(q.requesters[id]) == 0 {
			q.clearDue(id)
		}
	}
	return q
}

// markFired records that a trigger has fired for all steps that requested it so far.
func (q *triggerQueue) markFired(t plan.Trigger) {
	id := dueIDOf(t)
	q.servedRequests[id] = len(q.requesters[id])
	q.clearDue(id)
}

// queueFollowers queues the triggers that are chained to t, on behalf of the steps that requested t.
func (q *triggerQueue) queueFollowers(t plan.Trigger) {
	for _, follower := range q.plan.Followers(t) {
		id := dueIDOf(follower)
		q.requesters[id] = append(q.requesters[id], q.requesters[dueIDOf(t)]...)
		q.addDue(id, 0)
	}
}

func (q *triggerQueue) isTriggerDue(id string) bool {
	t := q.plan.Trigger(id)
	return t != nil && q.isDue(dueIDOf(*t))
}

// journalDue journals that a step requests a trigger or check. If it is already due, the journal keeps the first
// requesting step.
func (q *triggerQueue) journalDue(tx *state.Tx, id dueID, step int64) error {
	q.requesters[id] = append(q.requesters[id], step)
	if q.isDue(id) {
		return nil
	}
	d := state.Due{Lineage: q.lineage, Leaf: id.leaf, Name: id.name, Step: step, Body: q.bodies[id]}
	if err := tx.SetDue(d); err != nil {
		return err
	}
	q.due[id] = d
	return nil
}

// journalRequests journals the triggers and checks that the steps request. They share a transaction with the steps'
// intents, so a crash cannot lose them.
func (q *triggerQueue) journalRequests(tx *state.Tx, steps []*state.Step) error {
	if err := q.journalChecks(tx, steps); err != nil {
		return err
	}
	for _, t := range q.plan.Triggers {
		for _, s := range steps {
			if !t.IsCalledBy(s) {
				continue
			}
			if err := q.journalDue(tx, dueIDOf(t), s.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

func isRequestedBy(t plan.Trigger, steps []*state.Step) bool {
	return slices.ContainsFunc(steps, t.IsCalledBy)
}

// requestedTriggers returns the triggers that the steps request, and their followers.
func requestedTriggers(triggers []plan.Trigger, steps []*state.Step) []plan.Trigger {
	called := map[string]bool{}
	for _, t := range triggers {
		if isRequestedBy(t, steps) {
			called[t.ID()] = true
		}
	}
	fire, _ := plan.Firing(triggers, func(name string) bool { return called[name] }, "", true)
	return fire
}

// resetTriggers updates other leaves' triggers after the given leaf's steps were undone. A trigger that already fired
// for an undone step becomes due again. Otherwise it is cleared if every step that requested it was undone.
func (q *triggerQueue) resetTriggers(leaf string, undone []*state.Step) {
	for _, s := range undone {
		q.undone[s.ID] = true
	}
	for _, t := range q.plan.Triggers {
		id := dueIDOf(t)
		wasUndone := func(step int64) bool { return q.undone[step] }
		switch calls := q.requesters[id]; {
		case t.Leaf == leaf || !slices.ContainsFunc(undone, func(s *state.Step) bool { return slices.Contains(calls, s.ID) }):
		case slices.ContainsFunc(calls[:q.servedRequests[id]], wasUndone):
			q.addDue(id, 0)
		case !slices.ContainsFunc(calls, func(step int64) bool { return !q.undone[step] }):
			q.clearDue(id)
		}
	}
}

// resetTrigger updates a trigger after its leaf's undo. It stays due only if a step that requested it is still applied.
// A trigger that has fired for that step becomes due again only if it ran as a step, which is now undone.
func (q *triggerQueue) resetTrigger(t plan.Trigger, undone []*state.Step) {
	id := dueIDOf(t)
	isOfLeaf := func(caller int64) bool {
		return slices.ContainsFunc(undone, func(s *state.Step) bool { return s.ID == caller })
	}
	isApplied := func(caller int64) bool { return !q.undone[caller] && !isOfLeaf(caller) }
	switch isRequested := slices.ContainsFunc(q.requesters[id], isApplied); {
	case isRequested && stepperOf(t) != nil:
		q.addDue(id, 0)
	case !isRequested && slices.ContainsFunc(q.requesters[id], isOfLeaf):
		q.clearDue(id)
	}
}

// clearForStartedUnit clears the triggers of a unit that t has just started, since the unit has read all changes.
func (q *triggerQueue) clearForStartedUnit(t *port.Turn) {
	for _, trigger := range q.plan.Triggers {
		if t.ReadsChanges && slices.ContainsFunc(t.Step.Glyphs, func(part state.StepGlyph) bool { return part.Key == trigger.Glyph.Key }) {
			q.clearDue(dueIDOf(trigger))
		}
	}
}

// journalChecks journals a leaf's checks as due if one of the steps changes something.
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

// repeatChecks makes a leaf's checks due again after triggers fired, on behalf of the steps that set off the triggers.
func (q *triggerQueue) repeatChecks(leaf string, fired []plan.Trigger) {
	if len(fired) == 0 {
		return
	}
	for _, c := range q.plan.ChecksOf(leaf) {
		id := dueID{leaf, c.Name()}
		for _, t := range fired {
			q.requesters[id] = append(q.requesters[id], q.requesters[dueID{leaf, t.Name()}]...)
		}
		q.addDue(id, 0)
	}
}

// resetChecks updates a leaf's checks after an undo. It clears a check if every step that requested it was undone. Any
// other check becomes due again, even if it passed, because the state that it tested was undone.
func (q *triggerQueue) resetChecks(leaf string, undone []*state.Step) {
	for _, s := range undone {
		q.undone[s.ID] = true
	}
	for _, c := range q.plan.ChecksOf(leaf) {
		id := dueID{leaf, c.Name()}
		if !slices.ContainsFunc(q.requesters[id], func(step int64) bool { return !q.undone[step] }) {
			q.clearDue(id)
		} else if len(undone) > 0 {
			q.addDue(id, 0)
		}
	}
}
