package apply

import (
	"slices"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A triggerLog holds the triggers of the newest run that had any, so that the run can be undone without its scroll.
// The journal stores it as JSON in state.TriggersRow.
type triggerLog struct {
	Run      int64           `json:"run"`
	Triggers []loggedTrigger `json:"triggers"`      // in the scroll's order
	Ran      []scrolls.Key   `json:"ran,omitempty"` // the commands that ran by their trigger, and have followers
	// Ties is nil unless a leaf can fire another leaf's trigger.
	Ties *leafTies `json:"ties,omitempty"`
	// Outcomes has the latest outcome of each leaf that golem has undone after its end, which the journal cannot change.
	Outcomes map[string]state.LeafOutcome `json:"outcomes,omitempty"`
}

type loggedTrigger struct {
	Key    scrolls.Key `json:"key"`
	Action string      `json:"action"`
	On     []string    `json:"on"`
	// Leaf and Unit are set for a trigger that golem has inferred, since no glyph has it.
	Leaf string `json:"leaf,omitempty"`
	Unit string `json:"unit,omitempty"`
}

func newTriggerLog(p *plan.Plan, ties *leafTies) (log triggerLog) {
	if len(p.Triggers) > 0 && len(p.Leaves) > 1 {
		log.Ties = ties
	}
	log.Triggers = logTriggers(p)
	return log
}

func logTriggers(p *plan.Plan) (all []loggedTrigger) {
	for _, t := range p.Triggers {
		logged := loggedTrigger{Key: t.Glyph.Key, Action: t.Action, On: t.On}
		if t.IsInferred {
			logged.Leaf, logged.Unit = t.Leaf, t.Resource
		}
		all = append(all, logged)
	}
	return all
}

func (r *runRecord) storeTriggers(tx *state.Tx) error {
	if len(r.triggers.Triggers) == 0 {
		return nil
	}
	r.triggers.Run = r.ID
	return state.TriggersRow.Store(tx, r.triggers)
}

// journalOutcome journals the end of a leaf, or its new outcome if the leaf was reopened.
func (r *runRecord) journalOutcome(tx *state.Tx, outcome state.LeafOutcome) error {
	if _, isReopened := r.triggers.Outcomes[outcome.Leaf]; !isReopened {
		return tx.LeafEnd(r.ID, outcome)
	}
	r.triggers.Outcomes[outcome.Leaf] = outcome
	return state.TriggersRow.Store(tx, r.triggers)
}

// reopen journals that a leaf which has ended is about to be undone. After a crash, the recovery finishes that undo.
func (log *triggerLog) reopen(tx *state.Tx, leaf string, steps []*state.Step) error {
	if err := markUndoPending(tx, steps); err != nil {
		return err
	}
	if log.Outcomes == nil {
		log.Outcomes = map[string]state.LeafOutcome{}
	}
	log.Outcomes[leaf] = state.LeafOutcome{Leaf: leaf, Outcome: RolledBack, Failures: []string{WasInterrupted}}
	return state.TriggersRow.Store(tx, log)
}

func markUndoPending(tx *state.Tx, steps []*state.Step) error {
	for _, s := range steps {
		if err := tx.MarkUndoPending(s); err != nil {
			return err
		}
	}
	return nil
}

// logLeader journals that a command has run by its trigger, before any of its followers fires.
func (x *executor) logLeader(t plan.Trigger) error {
	if len(x.plan.Followers(t)) == 0 {
		return nil
	}
	x.record.triggers.Ran = append(x.record.triggers.Ran, t.Glyph.Key)
	return x.writer.journal.Do(x.record.storeTriggers) // not through the writer, whose queue may need a sync first
}

// readTriggerLog returns the log of a run. It is empty if a later run has replaced it, or an older golem made the run.
func readTriggerLog(j metaReader, run int64) (log triggerLog, err error) {
	if err := state.TriggersRow.Load(j, &log); err != nil || log.Run != run {
		return triggerLog{}, err
	}
	return log, nil
}

// mayHaveRun reports whether a command with followers ran by its trigger. Without a log, any command may have.
func (log triggerLog) mayHaveRun(key scrolls.Key) bool {
	return log.Run == 0 || slices.Contains(log.Ran, key)
}

// triggersOf returns the logged triggers of the given glyphs, and those that the glyphs declare.
func (log triggerLog) triggersOf(snap *state.Snapshot, glyphs []state.Applied) (logged, declared []plan.Trigger) {
	of := func(a state.Applied, t port.Trigger) plan.Trigger {
		return plan.Trigger{Trigger: t, Leaf: a.Leaf, Glyph: a.Glyph, Sort: a.Sort, Resource: a.Resource}
	}
	for _, t := range log.Triggers {
		if t.Unit != "" {
			logged = append(logged, plan.InferredTrigger(t.Leaf, t.Unit, port.Trigger{Action: t.Action, On: t.On}))
		} else if i := slices.IndexFunc(glyphs, func(a state.Applied) bool { return a.Key == t.Key }); i >= 0 {
			logged = append(logged, of(glyphs[i], port.Trigger{Action: t.Action, On: t.On}))
		} else if a, isManaged := snap.InForce(t.Key); isManaged { // the run was about to share another scroll's key
			logged = append(logged, of(a, port.Trigger{Action: t.Action, On: t.On}))
		}
	}
	for _, a := range glyphs {
		for _, t := range port.TriggersOf(a.Glyph) {
			declared = append(declared, of(a, t))
		}
	}
	return logged, declared
}

// glyphsWithTriggers lists the glyphs that can have triggers: those that a lineage manages, and those that the steps
// applied or removed. They are in the order that the journal has, followed by new keys.
func glyphsWithTriggers(snap *state.Snapshot, lineage string, steps []*state.Step) (all []state.Applied) {
	add := func(g *scrolls.Glyph, leaf, sort, resource string) {
		if port.TypeOf(sort).Triggers.Fire != nil && g != nil {
			all = append(all, state.Applied{Key: g.Key, Leaf: leaf, Glyph: g, Sort: sort, Resource: resource})
		}
	}
	for _, a := range snap.Applied {
		if a.Lineage == lineage {
			add(a.Glyph, a.Leaf, a.Sort, a.Resource)
		}
	}
	for _, s := range steps {
		for _, part := range s.Glyphs {
			add(part.New, s.Leaf, s.Sort, s.Resource)
			wasRemoved := part.Old != nil && (part.New == nil || part.Old.Shares != nil)
			if wasRemoved && plan.FiresInRollback(part.Old) {
				add(part.Old, s.Leaf, s.Sort, s.Resource) // a reboot or the operator may have loaded the run's files
			}
		}
	}
	order, distanceToEnd := snap.Order[lineage], map[scrolls.Key]int{}
	for i, slot := range slices.Backward(order) {
		distanceToEnd[state.KeyOfSlot(slot)] = len(order) - i
	}
	slices.SortStableFunc(all, func(a, b state.Applied) int { return distanceToEnd[b.Key] - distanceToEnd[a.Key] })
	return all
}

// undoneLeaders returns the commands with followers that ran in the newest run, if this rollback undoes that run.
func (e *engine) undoneLeaders() ([]scrolls.Key, error) {
	if e.plan.Back == 0 {
		return nil, nil
	}
	var log triggerLog
	if err := state.TriggersRow.Load(e.Journal, &log); err != nil || len(log.Ran) == 0 {
		return nil, err
	}
	target, err := e.Journal.Revision(e.Lineage, e.plan.Back)
	if err != nil || log.Run <= target.Run.ID {
		return nil, err
	}
	return log.Ran, nil
}
