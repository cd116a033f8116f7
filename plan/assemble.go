package plan

import (
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// assembleLeaves puts the turns in execution order, prepares each against the predicted result of the earlier ones, and
// schedules the triggers that they cause.
func (pl *planner) assembleLeaves() {
	pl.plan.Leaves = pl.orderLeafParts()
	pl.addInferredTriggers()
	pl.openQueue()
	for _, leaf := range pl.plan.Leaves {
		planned := leaf.Turns
		leaf.Turns = make([]*port.Turn, 0, len(planned))
		for len(planned) > 0 {
			batch := planned[:1]
			if planned[0].Step != nil {
				batch = Batch(planned)
			}
			pl.prepareBatch(leaf, batch)
			planned = planned[len(batch):]
		}
		pl.scheduleTriggersOf(leaf)
	}
	pl.World.Before = pl.sourceOrderFunc(nil)
}

func (pl *planner) prepareBatch(leaf *Leaf, batch []*port.Turn) {
	rec := TypeOfRequest(batch[0].Request)
	var acting []*port.Turn
	failed := false
	for _, t := range batch {
		if IsIdle(t) {
			leaf.Turns = append(leaf.Turns, t)
			continue
		}
		if pl.plan.sharedKeys != nil {
			pl.World.Before = pl.sourceOrderFunc(pl.sharesIn(t))
		}
		if err := rec.Prepare(pl.Context, pl.World, t); err != nil {
			pl.addTurnError(t.Request, err)
			failed = true
			continue
		}
		pl.World.AfterChanges = pl.World.AfterChanges || t.Acts
		pl.World.AfterArrivals = pl.World.AfterArrivals || (t.Acts && len(t.Set) > 0)
		pl.World.AfterPrograms = pl.World.AfterPrograms || freesPorts(t)
		if t.Acts {
			pl.World.Earlier = append(pl.World.Earlier, t)
		}
		pl.describeMoves(t)
		pl.describeUnload(t)
		leaf.Turns = append(leaf.Turns, t)
		if t.Step != nil {
			acting = append(acting, t)
		}
	}
	if len(acting) > 0 && !failed {
		pl.planBatch(acting)
	}
}

// planBatch lets the reconciler plan the combined effects of several turns, like the dependencies that apt installs.
func (pl *planner) planBatch(batch []*port.Turn) {
	if err := TypeOfRequest(batch[0].Request).PlanBatch(pl.Context, pl.World, batch); err != nil {
		pl.addTurnError(batch[port.TurnAt(err)].Request, err)
	}
}

// describeMoves changes an install into a replace if the glyph was applied to another resource before, and names that
// resource in the reason.
func (pl *planner) describeMoves(t *port.Turn) {
	for i := range t.Changes {
		c := &t.Changes[i]
		if c.Op != state.Install || len(pl.applied) == 0 {
			continue
		}
		was, known := pl.applied[c.Key]
		if g := pl.plan.managedGlyphs[c.Key]; !known && g != nil {
			was, known = pl.applied[g.MovedFrom]
		}
		if known && was.Resource != t.Resource {
			c.Op = state.Replace
			moves := "moves from " + host.Quoted(was.Resource)
			c.Cause, c.Reason = withPrefix(moves, c.Cause), withPrefix(moves, c.Reason)
		}
	}
}

// markPossibleRuns keeps a command that a trigger may run from being shown as already correct.
func (pl *planner) markPossibleRuns() {
	isTriggered := map[scrolls.Key]bool{}
	for _, d := range pl.plan.Due {
		isTriggered[d.Glyph.Key] = isTriggered[d.Glyph.Key] || d.runsCommand()
	}
	for _, leaf := range pl.plan.Leaves {
		for c := range leaf.EachChange() {
			if c.Effect == port.EffectRecord && isTriggered[c.Key] {
				c.Verb = string(verbMayRun)
			}
		}
	}
}

// markDeferred marks the changes whose result is known only during the run.
func (pl *planner) markDeferred() {
	for _, leaf := range pl.plan.leavesAndCleanup() {
		for _, t := range leaf.Turns {
			for i := range t.Changes {
				t.Changes[i].DuringRun = t.Changes[i].DuringRun || t.Deferred != nil
			}
		}
	}
}

func withPrefix(prefix, text string) string {
	if text == "" {
		return prefix
	}
	return prefix + ": " + text
}

// planCleanup plans the cleanup phase at the end of the run: the postponed turns, and the removal of by-products (like
// package dependencies and parent directories) that are no longer needed.
func (pl *planner) planCleanup() {
	if pl.Lineage == port.UpgradeLineage { // an upgrade does not remove the by-products of scrolls
		return
	}
	postponed := map[string]*port.Turn{}
	var turns []*port.Turn
	for _, leaf := range pl.plan.Leaves {
		for _, t := range leaf.Turns {
			if !t.Postpone {
				continue
			}
			r := t.Request
			r.LastWave, r.Foreseen = true, nil
			late, err := port.TypeOf(t.Sort).Turn(pl.Context, pl.World, r)
			if err != nil {
				pl.addTurnError(r, err)
				continue
			}
			postponed[host.RecordKey(t.Sort, r.Resource)] = t
			turns = append(turns, late)
		}
	}
	swept, err := Sweep(pl.Context, pl.World)
	if err != nil {
		pl.problems.replaceUnplaced(err)
		return
	}
	turns = append(turns, swept...)
	SortWave(turns)
	var acting []*port.Turn
	for _, t := range turns {
		t.Lineage = pl.Lineage
		if t.Step == nil && t.ByProduct() { // the by-product cannot be removed in this run
			pl.plan.Wave = append(pl.plan.Wave, t)
			continue
		}
		if t.Step != nil {
			t.Step.Lineage = pl.Lineage
		}
		if err := port.TypeOf(t.Sort).Prepare(pl.Context, pl.World, t); err != nil {
			pl.addTurnError(t.Request, err)
			continue
		}
		pl.World.Predict(t)
		if original := postponed[host.RecordKey(t.Sort, t.Resource)]; original != nil {
			original.Changes = t.Changes
		}
		pl.plan.Wave = append(pl.plan.Wave, t)
		if t.Step != nil {
			acting = append(acting, t)
		}
	}
	for len(acting) > 0 {
		batch := Batch(acting)
		pl.planBatch(batch)
		acting = acting[len(batch):]
	}
}
