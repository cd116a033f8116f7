package apply

import (
	"context"
	"errors"
	"slices"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/state"
)

// A dueID names a trigger or check of the lineage. Two leaves may make the same check.
type dueID struct{ leaf, name string }

// earlierRun stands for the step that called for what an earlier run left due.
const earlierRun int64 = 0

// loadDue takes up what the journal has due in the lineage.
func (e *engine) loadDue(due []state.Due) {
	e.due, e.callers, e.heard, e.undone = map[dueID]state.Due{}, map[dueID][]int64{}, map[dueID]int{}, map[int64]bool{}
	for _, d := range due {
		if d.Lineage == e.Lineage {
			e.due[dueID{d.Leaf, d.Name}] = d
		}
	}
}

// inheritDue moves what earlier runs left due to where the plan has it now, and clears what nobody declares
// any more.
func (e *engine) inheritDue() {
	for _, d := range e.plan.LeftDue {
		id := dueID{d.Leaf, d.Name}
		e.callers[id] = []int64{earlierRun}
		e.addDue(id, d.Step)
	}
	for id := range e.due {
		if len(e.callers[id]) == 0 {
			e.clearDue(id)
		}
	}
}

func (e *engine) isDue(id dueID) bool {
	_, ok := e.due[id]
	return ok
}

// triggerDue is isDue of a declared trigger.
func (e *engine) triggerDue(name string) bool {
	t := e.plan.Trigger(name)
	return t != nil && e.isDue(dueID{t.Leaf, name})
}

// addDue makes something due, unless it is. The next commit journals that.
func (e *engine) addDue(id dueID, step int64) {
	if !e.isDue(id) {
		d := state.Due{Lineage: e.Lineage, Leaf: id.leaf, Name: id.name, Step: step}
		e.due[id] = d
		e.queue = append(e.queue, func(tx *state.Tx) error { return tx.SetDue(d) })
	}
}

// clearDue says that a trigger or check ran, or need not. The next commit journals that.
func (e *engine) clearDue(id dueID) {
	if d, ok := e.due[id]; ok {
		e.queue = append(e.queue, func(tx *state.Tx) error { return tx.ClearDue(d) })
		delete(e.due, id)
	}
}

// journalDue journals that a step calls for something. What is due already stays due on behalf of the step
// that called for it first.
func (e *engine) journalDue(tx *state.Tx, id dueID, step int64) error {
	e.callers[id] = append(e.callers[id], step)
	if e.isDue(id) {
		return nil
	}
	d := state.Due{Lineage: e.Lineage, Leaf: id.leaf, Name: id.name, Step: step}
	if err := tx.SetDue(d); err != nil {
		return err
	}
	e.due[id] = d
	return nil
}

// journalCalls journals, with the intent of steps, what they make due.
func (e *engine) journalCalls(tx *state.Tx, steps []*state.Step) error {
	if err := e.journalChecks(tx, steps); err != nil {
		return err
	}
	for _, t := range e.plan.Triggers {
		for _, s := range steps {
			if !slices.ContainsFunc(s.Glyphs, t.Calls) {
				continue
			}
			if err := e.journalDue(tx, dueID{t.Leaf, t.Name()}, s.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

// calledBy lists the triggers that steps call for: those of a leaf, or, late, all.
func (e *engine) calledBy(steps []*state.Step, leaf string, late bool) []plan.Trigger {
	called := map[string]bool{}
	for _, t := range e.plan.Triggers {
		if slices.ContainsFunc(steps, func(s *state.Step) bool { return slices.ContainsFunc(s.Glyphs, t.Calls) }) {
			called[t.Name()] = true
		}
	}
	fire, _ := e.plan.Firing(func(name string) bool { return called[name] }, leaf, late)
	return fire
}

// resetTriggers brings the triggers of other leaves up to steps of a leaf that were undone. One that only such
// steps called for has nothing to fire for. One that has fired for them has to fire again.
func (e *engine) resetTriggers(leaf string, undone []*state.Step) {
	for _, s := range undone {
		e.undone[s.ID] = true
	}
	for _, t := range e.plan.Triggers {
		id := dueID{t.Leaf, t.Name()}
		wasUndone := func(step int64) bool { return e.undone[step] }
		switch calls := e.callers[id]; {
		case t.Leaf == leaf || !slices.ContainsFunc(undone, func(s *state.Step) bool { return slices.Contains(calls, s.ID) }):
		case slices.ContainsFunc(calls[:e.heard[id]], wasUndone):
			e.addDue(id, 0)
		case !slices.ContainsFunc(calls, func(step int64) bool { return !e.undone[step] }):
			e.clearDue(id)
		}
	}
}

// clearRead clears the triggers of a turn that started its unit after all changes so far.
func (e *engine) clearRead(t *port.Turn) {
	for _, trigger := range e.plan.Triggers {
		if t.ReadsChanges && slices.ContainsFunc(t.Step.Glyphs, func(part state.StepGlyph) bool { return part.Key == trigger.Glyph.Key }) {
			e.clearDue(dueID{trigger.Leaf, trigger.Name()})
		}
	}
}

// fireDue fires the due triggers of a leaf, and then makes its due checks.
func (e *engine) fireDue(ctx context.Context, leaf string) error {
	if e.begun || len(e.due) > 0 {
		if err := e.flush(ctx, leaf); err != nil {
			return err
		}
	}
	fire, met := e.plan.Firing(e.triggerDue, leaf, false)
	checksDue := slices.ContainsFunc(e.plan.ChecksOf(leaf), func(c plan.Check) bool { return !c.Left && e.isDue(dueID{leaf, c.Name()}) })
	if (len(fire) > 0 || checksDue) && !e.begun {
		if err := e.do(e.begin); err != nil {
			return err
		}
		e.begun = true
	}
	for _, t := range fire {
		if err := e.fire(ctx, t); err != nil {
			return err
		}
	}
	for _, t := range met {
		e.clearDue(dueID{t.Leaf, t.Name()})
	}
	e.repeatChecks(leaf, fire)
	return e.runChecks(ctx, leaf)
}

// flush does what the changes so far call for, as often as the leaf's policy allows.
func (e *engine) flush(ctx context.Context, leaf string) error {
	return e.retry(ctx, leaf, "", func() error { return reconcilers.Flush(ctx, e.w) })
}

// fire fires one trigger.
func (e *engine) fire(ctx context.Context, t plan.Trigger) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	e.programsRan = true
	defer e.writing()()
	defer e.progress.begin(Activity{Leaf: t.Leaf, Key: t.Glyph.Key, What: t.Action})()
	firer := reconcilers.Reconcilers[t.Sort].(port.Firer)
	did := false
	err := e.retry(ctx, t.Leaf, t.Glyph.Key, func() (err error) {
		did, err = firer.Fire(ctx, e.w, t.Glyph, t.Resource, t.Action)
		return err
	})
	if err != nil {
		return &stepError{t.Glyph.Key, err}
	}
	id := dueID{t.Leaf, t.Name()}
	e.heard[id] = len(e.callers[id])
	if did {
		e.report.leaf(t.Leaf).fired[t.Glyph.Key]++
		e.tell(Event{Type: "triggered", Leaf: t.Leaf, Key: string(t.Glyph.Key), Message: t.Action})
	}
	e.clearDue(id)
	return nil
}

// fireLate fires what steps of later leaves made due again, each leaf's triggers under its policy. A leaf
// whose trigger fails now had settled: it keeps what it did, and the trigger stays due. What is due of a leaf
// that did not settle is left to the next run. Behind all of them come the last triggers of glyphs that went:
// those that fail are not tried again, since nobody declares them any more.
func (e *engine) fireLate(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	e.beginLeaf(plan.WaveLeaf, e.plan.PolicyAt(""))
	if err := e.flush(ctx, plan.WaveLeaf); err != nil {
		e.failLate(plan.WaveLeaf, err)
	}
	fire, met := e.plan.Firing(func(name string) bool {
		if !e.triggerDue(name) {
			return false
		}
		leaf := e.plan.Trigger(name).Leaf
		return leaf == plan.WaveLeaf || e.report.leaf(leaf).Outcome == Settled
	}, "", true)
	for _, t := range met {
		e.clearDue(dueID{t.Leaf, t.Name()})
	}
	if len(fire) > 0 && !e.begun {
		if err := e.do(e.begin); err != nil {
			e.failLate(plan.WaveLeaf, err)
			return
		}
		e.begun = true
	}
	for _, leaf := range append(slices.Clip(e.plan.Leaves), &plan.Leaf{Path: plan.WaveLeaf, Policy: e.plan.PolicyAt("")}) {
		own := slices.DeleteFunc(slices.Clone(fire), func(t plan.Trigger) bool { return t.Leaf != leaf.Path })
		if len(own) == 0 || leaf.GoesOn {
			continue
		}
		e.beginLeaf(leaf.Path, leaf.Policy)
		var fired []plan.Trigger
		for _, t := range own {
			if err := e.fire(ctx, t); err != nil {
				e.failLate(leaf.Path, err)
				if t.Leaf == plan.WaveLeaf {
					e.clearDue(dueID{t.Leaf, t.Name()})
				}
				continue
			}
			fired = append(fired, t)
		}
		if wave := e.report.at[plan.WaveLeaf]; leaf.Path == plan.WaveLeaf && wave != nil && wave.Outcome == Skipped {
			wave.Outcome = Settled // it had nothing else to do
		}
		if len(fired) == 0 {
			continue
		}
		e.repeatChecks(leaf.Path, fired)
		if err := e.runChecks(ctx, leaf.Path); err != nil {
			e.failLate(leaf.Path, err)
		}
	}
}

// failLate reports what failed after a leaf had settled.
func (e *engine) failLate(leaf string, err error) {
	e.fail(leaf, err)
	e.report.leaf(leaf).Outcome = Kept
}

// refire lets what runs read the files that a rollback restored: it fires the leaf's triggers that the steps
// had called for. What cannot be fired stays due.
func (e *engine) refire(ctx context.Context, leaf string, steps []*state.Step) error {
	err := e.flush(ctx, leaf)
	for _, t := range e.calledBy(steps, leaf, false) {
		e.addDue(dueID{t.Leaf, t.Name()}, 0)
		if failed := e.fire(ctx, t); failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		e.report.leaf(leaf).again[t.Glyph.Key]++
	}
	return err
}
