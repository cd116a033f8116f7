package apply

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
	"golem/state"
)

// A change is unproven until its triggers have passed. If its run ends before that, the run that fires those triggers
// treats the change as a suspect of their failure. plan.Unproven has the steps of such a change.

// unprovenOf returns the change of an earlier run that a step belongs to, or nil.
func (x *executor) unprovenOf(step int64) *plan.Unproven {
	for _, change := range x.plan.Unproven {
		if slices.ContainsFunc(change.Steps, func(s *state.Step) bool { return s.ID == step }) {
			return change
		}
	}
	return nil
}

// whyUnprovenStays is leafTies.whyStays for the change of an earlier run. running may be nil.
func (x *executor) whyUnprovenStays(change *plan.Unproven, running *leafRun) string {
	applied := x.appliedSteps(running)
	later := slices.DeleteFunc(slices.Clone(x.plan.StepsSinceUnproven), func(s *state.Step) bool {
		return s.Status != state.Done || s.ID < change.Steps[0].ID || slices.Contains(change.Steps, s)
	})
	for _, s := range later {
		name := s.Leaf
		if s.Lineage != x.record.Lineage {
			name = "the scroll " + s.Lineage
		}
		applied[name] = append(slices.Clip(applied[name]), s)
	}
	applied["a later run"], applied[change.Leaf] = applied[change.Leaf], change.Steps
	if x.policyOf(change.Leaf).OnExhaust == "keep" { // the plan may have left the leaf out
		return whyKept
	}
	ties := *x.history.ties
	ties.GoesBack = false // the change is not one of the rollback's own
	if why := ties.whyStays(change.Leaf, applied); why != "" {
		return why
	}
	newest := map[string]*state.Step{}
	for _, s := range change.Steps {
		newest[host.RecordKey(s.Sort, s.Resource)] = s
	}
	for _, s := range change.Steps {
		if name := host.RecordKey(s.Sort, s.Resource); newest[name] == s && !sameRecord(x.world.Records[name], s.After) {
			return "the journal's record of " + host.Quoted(s.Resource) + " has changed since"
		}
	}
	return ""
}

// sameRecord reports whether two records have the same original, layers and result. Either may be nil.
func sameRecord(a, b *state.Record) bool {
	if a == nil || b == nil {
		return a == b
	}
	sameLayer := func(a, b state.Layer) bool {
		return a.Key == b.Key && a.Lineage == b.Lineage && bytes.Equal(a.Inverse, b.Inverse)
	}
	return bytes.Equal(a.Found, b.Found) && bytes.Equal(a.After, b.After) && slices.EqualFunc(a.Layers, b.Layers, sameLayer)
}

// writesOnlyFiles reports whether steps have changed nothing but paths.
func writesOnlyFiles(steps []*state.Step) bool {
	return !slices.ContainsFunc(steps, plan.ChangesMoreThanPaths)
}

// undoUnproven undoes the change of an earlier run. After a crash, the recovery finishes that undo. An error comes from
// the journal.
func (x *executor) undoUnproven(change *plan.Unproven, failure error) (*leafUndo, error) {
	steps := change.Steps
	err := x.writer.commit(func(tx *state.Tx) error {
		return errors.Join(markUndoPending(tx, steps), change.JournalUndone(tx, true))
	})
	if err != nil {
		return nil, err
	}
	x.changes.recordLeafOutcome(RolledBack)
	u := x.undoLeafSteps(undoContext(), change.Leaf, steps, len(steps), failure)
	if err := x.flushReconcilers(undoContext(), change.Leaf); err != nil {
		x.report.addFailure(change.Leaf, fmt.Errorf("after undoing it: %w", err))
	}
	x.triggers.recordUndo(u.undoneSteps())
	x.triggers.renewLoaded(u.undoneSteps())
	change.Steps = nil
	return &leafUndo{undoRequest: u}, x.writer.commit(noExtraWrite)
}

// redoUnproven applies the undone steps of an earlier run once more, as steps of this run. An error comes from the journal.
func (x *executor) redoUnproven(ctx context.Context, change *plan.Unproven, undone []*state.Step) error {
	defer x.events.mute()()
	for _, s := range undone {
		steps, failure, err := x.runBatch(ctx, change.Leaf, []*port.Turn{turnToRepeat(s)})
		if err != nil {
			return err
		}
		if failure != nil {
			u := x.undoLeafSteps(undoContext(), change.Leaf, append(change.Steps, steps...), len(change.Steps), failure)
			x.triggers.recordUndo(u.undoneSteps())
			change.Steps = nil
			x.failUnproven(change, &undoRequest{steps: undone}, failure)
			x.report.addUndoResult(u)
			return x.writer.commit(noExtraWrite)
		}
		change.Steps = append(change.Steps, steps...)
	}
	if err := x.flushReconcilers(ctx, change.Leaf); err != nil {
		x.failFinishedLeaf(change.Leaf, err)
	}
	return x.writer.commit(func(tx *state.Tx) error {
		return errors.Join(journalDone(tx, change.Steps), change.JournalUndone(tx, false))
	})
}

// turnToRepeat returns a turn that makes an undone step's change again. The step's own run had the approval for that change.
func turnToRepeat(s *state.Step) *port.Turn {
	t := &port.Turn{Step: &state.Step{Sort: s.Sort, Resource: s.Resource, Glyphs: s.Glyphs}, Acts: true}
	t.Request = port.Request{
		Lineage: s.Lineage, Leaf: s.Leaf, Sort: s.Sort, Resource: s.Resource,
		Drop: map[scrolls.Key]*scrolls.Glyph{}, Order: map[scrolls.Key]int{},
	}
	for _, part := range s.Glyphs {
		if part.New != nil {
			t.Set = append(t.Set, part.New)
		} else {
			t.Drop[part.Key], t.Leave = part.Old, part.Old.OnUndeclare == "leave" && !part.Changed
		}
		t.Changes = append(t.Changes, port.Change{Key: part.Key, Destroys: true})
	}
	for _, layer := range slices.Concat(cmp.Or(s.After, &state.Record{}).Layers, cmp.Or(s.Before, &state.Record{}).Layers) {
		if _, isListed := t.Order[layer.Key]; !isListed {
			t.Order[layer.Key] = len(t.Order)
		}
	}
	return t
}

// failUnproven reports that the change of an earlier run stays undone. Its leaf has failed, unless this run has written all
// its resources anew.
func (x *executor) failUnproven(change *plan.Unproven, u *undoRequest, failure error) {
	r := x.report.leaf(change.Leaf)
	r.noteUnproven(change)
	r.isUnprovenUndone = true
	written := resourcesOf(x.appliedSteps(nil)[change.Leaf])
	lost := slices.DeleteFunc(slices.Clone(u.steps), func(s *state.Step) bool { return written[host.RecordKey(s.Sort, s.Resource)] })
	if len(lost) == 0 {
		return
	}
	for _, s := range lost {
		for _, part := range upgrade.PartsOf(s) {
			x.report.undoneKeys[part.Key] = true
			if r.byKey[part.Key] == nil {
				r.Glyphs = append(r.Glyphs, GlyphReport{Key: string(part.Key), Op: part.Op, Outcome: RolledBack, verb: "change"})
			}
		}
	}
	x.report.indexGlyphs(r)
	r.undoneSteps, r.hasLostChange = r.undoneSteps+len(lost), true
	x.events.leafFailed(x.report, change.Leaf, failure)
	x.report.addUndoResult(u)
	note := fmt.Sprintf("golem has undone the change of %s from revision %d. That run had ended before the change's triggers passed.", change.Leaf, change.Revision)
	if change.Scroll != "" {
		note = fmt.Sprintf("golem has undone the change of %s from revision %d of the scroll %s.", change.Leaf, change.Revision, change.Scroll)
	}
	x.report.Notes = append(x.report.Notes, note)
	isInPlan := slices.ContainsFunc(x.plan.Leaves, func(l *plan.Leaf) bool { return l.Path == change.Leaf })
	if r.Outcome == Settled || !isInPlan { // any other leaf has failed already, or is still to end
		x.endLeaf(change.Leaf, r.successOutcome())
	}
}

// noteUnproven records that a unit has failed on the leaf's change of an earlier revision.
// The revisions of another scroll have other numbers, so they do not count.
func (l *LeafReport) noteUnproven(change *plan.Unproven) {
	if change.Scroll == "" {
		l.UnprovenSince = min(cmp.Or(l.UnprovenSince, change.Revision), change.Revision)
	}
}
