package plan

import (
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// assembleLeaves puts the turns in execution order, prepares each against the predicted result of the earlier ones, and
// schedules the triggers that they cause.
func (m *planner) assembleLeaves() {
	m.plan.Leaves = m.orderLeafParts()
	for _, leaf := range m.plan.Leaves {
		planned := leaf.Turns
		leaf.Turns = make([]*port.Turn, 0, len(planned))
		for len(planned) > 0 {
			batch := planned[:1]
			if planned[0].Step != nil {
				batch = reconcilers.Batch(planned)
			}
			m.prepareBatch(leaf, batch)
			planned = planned[len(batch):]
		}
		for _, t := range leaf.Turns {
			m.scheduleTriggers(m.plan.FiringBefore(m.isPending, leaf.Path, t), false)
			m.updatePendingTriggers(t)
		}
		if !leaf.GoesOn {
			m.schedulePendingTriggers(leaf.Path, false)
		}
	}
	m.World.Before = m.sourceOrderFunc(nil)
	m.schedulePendingTriggers("", true)
}

func (m *planner) prepareBatch(leaf *Leaf, batch []*port.Turn) {
	rec := reconcilers.Of(batch[0].Request)
	var acting []*port.Turn
	failed := false
	for _, t := range batch {
		if IsIdle(t) {
			leaf.Turns = append(leaf.Turns, t)
			continue
		}
		if m.plan.sharedKeys != nil {
			m.World.Before = m.sourceOrderFunc(m.sharesIn(t))
		}
		if err := rec.Prepare(m.World, t); err != nil {
			m.addTurnError(t.Request, err)
			failed = true
			continue
		}
		m.World.AfterChanges = m.World.AfterChanges || t.Acts
		m.World.AfterArrivals = m.World.AfterArrivals || t.Acts && len(t.Set) > 0
		m.World.AfterPrograms = m.World.AfterPrograms || reconcilers.FreesPorts(t)
		if t.Acts {
			m.World.Earlier = append(m.World.Earlier, t)
		}
		m.describeMoves(t)
		leaf.Turns = append(leaf.Turns, t)
		if t.Step != nil {
			acting = append(acting, t)
		}
	}
	if len(acting) > 0 && !failed {
		m.planBatch(acting)
	}
}

// planBatch lets the reconciler plan the combined effects of a batch, like the dependencies of one apt transaction.
func (m *planner) planBatch(batch []*port.Turn) {
	if err := reconcilers.Of(batch[0].Request).PlanBatch(m.Context, m.World, batch); err != nil {
		m.addTurnError(batch[port.TurnAt(err)].Request, err)
	}
}

// describeMoves changes an install into a replace if the glyph was applied to another resource before, and names that
// resource in the reason.
func (m *planner) describeMoves(t *port.Turn) {
	for i := range t.Changes {
		c := &t.Changes[i]
		if c.Op != state.Install || len(m.applied) == 0 {
			continue
		}
		was, known := m.applied[c.Key]
		if g := m.plan.managedGlyphs[c.Key]; !known && g != nil {
			was, known = m.applied[g.MovedFrom]
		}
		if known && was.Resource != t.Resource {
			c.Op = state.Replace
			moves := "moves from " + host.Quoted(was.Resource)
			c.Cause, c.Reason = withPrefix(moves, c.Cause), withPrefix(moves, c.Reason)
		}
	}
}

// markDeferred marks the changes whose result is known only during the run.
func (m *planner) markDeferred() {
	for _, leaf := range m.plan.leavesAndCleanup() {
		for _, t := range leaf.Turns {
			for i := range t.Changes {
				t.Changes[i].DuringRun = t.Changes[i].DuringRun || t.Deferred != nil
			}
		}
	}
}

// withPrefix returns "prefix: text", or only the prefix if text is empty.
func withPrefix(prefix, text string) string {
	if text == "" {
		return prefix
	}
	return prefix + ": " + text
}

// planCleanup plans the cleanup phase at the end of the run: the postponed turns, and the removal of by-products (like
// package dependencies and parent directories) that are no longer needed.
func (m *planner) planCleanup() {
	if m.Lineage == port.UpgradeLineage { // an upgrade does not remove the by-products of scrolls
		return
	}
	postponed := map[string]*port.Turn{}
	var turns []*port.Turn
	for _, leaf := range m.plan.Leaves {
		for _, t := range leaf.Turns {
			if !t.Postpone {
				continue
			}
			r := t.Request
			r.LastWave, r.Foreseen = true, nil
			late, err := reconcilers.Reconcilers[t.Sort].Turn(m.Context, m.World, r)
			if err != nil {
				m.addTurnError(r, err)
				continue
			}
			postponed[host.RecordKey(t.Sort, r.Resource)] = t
			turns = append(turns, late)
		}
	}
	swept, err := reconcilers.Sweep(m.Context, m.World)
	if err != nil {
		m.otherErrors = err
		return
	}
	turns = append(turns, swept...)
	reconcilers.SortWave(turns)
	var acting []*port.Turn
	for _, t := range turns {
		t.Lineage = m.Lineage
		if t.Step == nil && t.ByProduct() { // the by-product cannot be removed in this run
			m.plan.Wave = append(m.plan.Wave, t)
			continue
		}
		if t.Step != nil {
			t.Step.Lineage = m.Lineage
		}
		if err := reconcilers.Reconcilers[t.Sort].Prepare(m.World, t); err != nil {
			m.addTurnError(t.Request, err)
			continue
		}
		m.World.Predict(t)
		if original := postponed[host.RecordKey(t.Sort, t.Resource)]; original != nil {
			original.Changes = t.Changes
		}
		m.plan.Wave = append(m.plan.Wave, t)
		if t.Step != nil {
			acting = append(acting, t)
		}
	}
	for len(acting) > 0 {
		batch := reconcilers.Batch(acting)
		m.planBatch(batch)
		acting = acting[len(batch):]
	}
}
