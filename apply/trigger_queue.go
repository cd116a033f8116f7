package apply

import (
	"slices"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/state"
)

// A triggerQueue connects a run's due.Queue with its steps and with the journal. triggers.go and check.go run what is due.
type triggerQueue struct {
	*due.Queue
	plan   *plan.Plan
	stored *dueSet
}

// newTriggerQueue returns the queue for a plan. It assigns the triggers and checks that earlier runs left due to their
// current leaves, and clears those that are no longer declared. isLive decides plan.WasLive for a trigger.
func newTriggerQueue(p *plan.Plan, stored *dueSet, writer *journalWriter, isLive func(plan.Trigger) bool) *triggerQueue {
	q := &triggerQueue{p.NewQueue(), p, stored}
	for _, t := range p.Triggers {
		wasLive := slices.ContainsFunc(p.LeftDue, func(d state.Due) bool { return d.Name == t.Name() && plan.WasLive(d) })
		stored.bodies[dueIDOf(t)] = t.DueBody(wasLive || isLive(t))
	}
	q.TakeChanges() // the rows below keep their steps
	for _, d := range p.LeftDue {
		writer.enqueue(stored.add(due.ID{Leaf: d.Leaf, Name: d.Name}, d.Step))
	}
	takeOverDue(p, writer)
	for id := range stored.rows {
		if !q.IsDue(id) {
			writer.enqueue(stored.clear(id))
		}
	}
	return q
}

// takeWrites returns the write that brings the journal up to date with the queue.
func (q *triggerQueue) takeWrites() func(*state.Tx) error {
	var writes []func(*state.Tx) error
	for _, c := range q.TakeChanges() {
		if c.IsDue {
			writes = append(writes, q.stored.add(c.ID, c.Since))
		} else {
			writes = append(writes, q.stored.clear(c.ID))
		}
	}
	return inSequence(writes)
}

// actionOf returns the action that firing t takes now.
func (q *triggerQueue) actionOf(t plan.Trigger) string {
	if q.NeedsRestart(dueIDOf(t)) {
		return due.Restart
	}
	return t.Action
}

// markFired records that the latest action for t has succeeded.
func (q *triggerQueue) markFired(t plan.Trigger) { q.Prove(dueIDOf(t), q.actionOf(t)) }

// queueFollowers queues the triggers that are chained to t, on behalf of the steps that requested t.
func (q *triggerQueue) queueFollowers(t plan.Trigger) {
	for _, follower := range q.plan.Followers(t) {
		causes := q.Unproven(dueIDOf(t))
		for _, cause := range causes {
			q.Request(dueIDOf(follower), cause)
		}
		if len(causes) == 0 {
			q.Renew(dueIDOf(follower))
		}
	}
}

// renewLoaded makes each trigger wait that the undone steps of an earlier run had set off, and that has passed since.
func (q *triggerQueue) renewLoaded(undone []*state.Step) {
	for _, t := range q.plan.Triggers {
		if !q.IsDue(dueIDOf(t)) && isRequestedBy(t, undone) {
			q.Renew(dueIDOf(t))
		}
	}
}

// journalRequests journals the triggers and checks that the steps request. They share a transaction with the steps'
// intents, so a crash cannot lose them.
func (q *triggerQueue) journalRequests(tx *state.Tx, steps []*state.Step) error {
	for _, s := range steps {
		cause := due.Cause{Leaf: s.Leaf, Key: string(keyOfStep(s)), Step: s.ID}
		if slices.ContainsFunc(s.Glyphs, func(part state.StepGlyph) bool { return part.Changed }) {
			for _, c := range q.plan.ChecksOf(s.Leaf) {
				q.Request(checkIDOf(c), cause)
			}
		}
		for _, t := range q.plan.Triggers {
			if t.IsCalledBy(s) {
				q.Request(dueIDOf(t), cause)
			}
		}
	}
	return q.takeWrites()(tx)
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

// recordUndo updates the triggers and checks after steps were undone, except those of the given leaves. See due.Queue.Undo.
func (q *triggerQueue) recordUndo(undone []*state.Step, except ...string) {
	ids := make([]int64, len(undone))
	for i, s := range undone {
		ids[i] = s.ID
	}
	q.Undo(ids, except...)
}

// resetTrigger updates a trigger after its leaf's undo. It stays due only if a step that requested it is still applied.
// A trigger that has fired for that step becomes due again only if it ran as a step, which is now undone.
func (q *triggerQueue) resetTrigger(t plan.Trigger, undone []*state.Step) {
	id := dueIDOf(t)
	isOfLeaf := func(c due.Cause) bool {
		return slices.ContainsFunc(undone, func(s *state.Step) bool { return s.ID == c.Step })
	}
	isApplied := func(c due.Cause) bool { return !q.IsUndone(c) && !isOfLeaf(c) }
	switch isRequested := slices.ContainsFunc(q.Causes(id), isApplied); {
	case isRequested && firesAsStep(t):
		q.Renew(id)
	case !isRequested && slices.ContainsFunc(q.Causes(id), isOfLeaf):
		q.Clear(id)
	}
}

// serveStartedUnit serves the triggers of a unit that t has just started, since the unit has read all changes.
func (q *triggerQueue) serveStartedUnit(t *port.Turn) {
	for _, trigger := range q.plan.Triggers {
		if t.ReadsChanges && slices.ContainsFunc(t.Step.Glyphs, func(part state.StepGlyph) bool { return part.Key == trigger.Glyph.Key }) {
			q.Serve(dueIDOf(trigger), due.Restart)
		}
	}
}

// repeatChecks makes a leaf's checks due again after triggers fired, on behalf of the steps that set off the triggers.
func (q *triggerQueue) repeatChecks(leaf string, fired []plan.Trigger) {
	for _, t := range fired {
		for _, c := range q.plan.ChecksOf(leaf) {
			q.Renew(checkIDOf(c), q.Causes(dueIDOf(t))...)
		}
	}
}

// requestServedChecks makes the checks of other leaves due, after an action in one leaf has served their triggers.
func (q *triggerQueue) requestServedChecks(leaf string, served []due.ID) {
	for _, id := range served {
		causes := q.Unproven(id)
		for _, c := range q.plan.ChecksOf(id.Leaf) {
			if id.Leaf != leaf && !c.Left && len(causes) > 0 {
				q.Renew(checkIDOf(c), causes...)
			}
		}
	}
}

// hasDueChecks reports whether a leaf has a check that this run must still run.
func (q *triggerQueue) hasDueChecks(leaf string) bool {
	return slices.ContainsFunc(q.plan.ChecksOf(leaf), func(c plan.Check) bool { return !c.Left && q.Waits(checkIDOf(c)) })
}

// resetChecks updates a leaf's checks after an undo. It clears a check if every step that requested it was undone. Any
// other check becomes due again, even if it passed, because the state that it tested was undone.
func (q *triggerQueue) resetChecks(leaf string, undone []*state.Step) {
	for _, c := range q.plan.ChecksOf(leaf) {
		if id := checkIDOf(c); len(q.Unproven(id)) == 0 {
			q.Clear(id)
		} else if len(undone) > 0 {
			q.Renew(id)
		}
	}
}
