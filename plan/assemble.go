package plan

import (
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// assemble puts the turns into the order of the run, and fits each to what the turns before it leave.
func (m *maker) assemble() {
	m.plan.Leaves = m.parts()
	for _, leaf := range m.plan.Leaves {
		planned := leaf.Turns
		leaf.Turns = make([]*port.Turn, 0, len(planned))
		for len(planned) > 0 {
			batch := planned[:1]
			if planned[0].Step != nil {
				batch = reconcilers.Batch(planned)
			}
			m.fitBatch(leaf, batch)
			planned = planned[len(batch):]
		}
		for _, t := range leaf.Turns {
			m.foretell(m.plan.FiringBefore(m.isDue, leaf.Path, t), false)
			m.call(t)
		}
		if !leaf.GoesOn {
			m.fire(leaf.Path, false)
		}
	}
	m.World.Before = m.before(nil)
	m.fire("", true)
}

func (m *maker) fitBatch(leaf *Leaf, batch []*port.Turn) {
	rec := reconcilers.Of(batch[0].Request)
	var acting []*port.Turn
	failed := false
	for _, t := range batch {
		if IsIdle(t) {
			leaf.Turns = append(leaf.Turns, t)
			continue
		}
		if m.plan.shared != nil {
			m.World.Before = m.before(m.sharesIn(t))
		}
		if err := rec.Prepare(m.World, t); err != nil {
			m.fail(t.Request, err)
			failed = true
			continue
		}
		m.World.AfterChanges = m.World.AfterChanges || t.Acts
		m.World.AfterArrivals = m.World.AfterArrivals || t.Acts && len(t.Set) > 0
		m.World.AfterPrograms = m.World.AfterPrograms || reconcilers.FreesPorts(t)
		if t.Acts {
			m.World.Earlier = append(m.World.Earlier, t)
		}
		m.tellMoves(t)
		leaf.Turns = append(leaf.Turns, t)
		if t.Step != nil {
			acting = append(acting, t)
		}
	}
	if len(acting) > 0 && !failed {
		m.planBatch(acting)
	}
}

// planBatch completes the turns of a batch with what they do together.
func (m *maker) planBatch(batch []*port.Turn) {
	if err := reconcilers.Of(batch[0].Request).PlanBatch(m.Context, m.World, batch); err != nil {
		m.fail(batch[port.TurnAt(err)].Request, err)
	}
}

// tellMoves tells an edit that leaves one resource for another as a replace, and where it was.
func (m *maker) tellMoves(t *port.Turn) {
	for i := range t.Changes {
		c := &t.Changes[i]
		if c.Op != state.Install || len(m.own) == 0 {
			continue
		}
		was, known := m.own[c.Key]
		if g := m.plan.inForce[c.Key]; !known && g != nil {
			was, known = m.own[g.MovedFrom]
		}
		if known && was.Resource != t.Resource {
			c.Op = state.Replace
			moves := "moves from " + host.Quoted(was.Resource)
			c.Cause, c.Reason = withLead(moves, c.Cause), withLead(moves, c.Reason)
		}
	}
}

// markDeferred marks the changes whose result is known only during the run.
func (m *maker) markDeferred() {
	for _, leaf := range m.plan.stages() {
		for _, t := range leaf.Turns {
			for i := range t.Changes {
				t.Changes[i].DuringRun = t.Changes[i].DuringRun || t.Deferred != nil
			}
		}
	}
}

// withLead puts a lead and a colon before a text. An empty text leaves the lead alone.
func withLead(lead, text string) string {
	if text == "" {
		return lead
	}
	return lead + ": " + text
}

// wave works out the run's last wave: turns that had to wait for all others, and by-products that nothing
// needs any more.
func (m *maker) wave() {
	if m.Lineage == port.UpgradeLineage { // the by-products are the scrolls' to remove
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
				m.fail(r, err)
				continue
			}
			postponed[host.RecordKey(t.Sort, r.Resource)] = t
			turns = append(turns, late)
		}
	}
	swept, err := reconcilers.Sweep(m.Context, m.World)
	if err != nil {
		m.failed = err
		return
	}
	turns = append(turns, swept...)
	reconcilers.SortWave(turns)
	var acting []*port.Turn
	for _, t := range turns {
		t.Lineage = m.Lineage
		if t.Step == nil && t.ByProduct() { // it stays for a later run
			m.plan.Wave = append(m.plan.Wave, t)
			continue
		}
		if t.Step != nil {
			t.Step.Lineage = m.Lineage
		}
		if err := reconcilers.Reconcilers[t.Sort].Prepare(m.World, t); err != nil {
			m.fail(t.Request, err)
			continue
		}
		m.World.Predict(t)
		if told := postponed[host.RecordKey(t.Sort, t.Resource)]; told != nil {
			told.Changes = t.Changes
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
