package apply

import (
	"encoding/json"
	"slices"

	"golem/plan"
	"golem/reconcilers/port/due"
	"golem/state"
)

func dueIDOf(t plan.Trigger) due.ID { return due.ID{Leaf: t.Leaf, Name: t.Name()} }

func checkIDOf(c plan.Check) due.ID { return due.ID{Leaf: c.Leaf, Name: c.Name()} }

// A dueSet mirrors the journal's rows for the triggers and checks of a lineage that must still run. Its methods return
// the writes that keep the journal up to date.
type dueSet struct {
	lineage string
	rows    map[due.ID]state.Due
	bodies  map[due.ID]json.RawMessage // see plan.Trigger.DueBody
}

func newDueSet(lineage string, all []state.Due) *dueSet {
	s := &dueSet{lineage, map[due.ID]state.Due{}, map[due.ID]json.RawMessage{}}
	for _, d := range all {
		if d.Lineage == lineage {
			s.rows[due.ID{Leaf: d.Leaf, Name: d.Name}] = d
		}
	}
	return s
}

// add makes a trigger or check due since a step.
func (s *dueSet) add(id due.ID, step int64) func(*state.Tx) error {
	if was, isDue := s.rows[id]; isDue && was.Step == step {
		return noExtraWrite
	}
	clearOld := s.clear(id)
	d := state.Due{Lineage: s.lineage, Leaf: id.Leaf, Name: id.Name, Step: step, Body: s.bodies[id]}
	s.rows[id] = d
	return inSequence([]func(*state.Tx) error{clearOld, func(tx *state.Tx) error { return tx.SetDue(d) }})
}

// clear removes a trigger or check that has run or is no longer needed.
func (s *dueSet) clear(id due.ID) func(*state.Tx) error {
	d, isDue := s.rows[id]
	if !isDue {
		return noExtraWrite
	}
	delete(s.rows, id)
	return func(tx *state.Tx) error { return tx.ClearDue(d) }
}

// journalAfterUndo clears the triggers and checks that the steps had requested, and marks the failed triggers as due.
// A failed trigger keeps its row, which leads to the unproven changes.
func (s *dueSet) journalAfterUndo(tx *state.Tx, steps []*state.Step, failed []failedTrigger) error {
	for id, d := range s.rows {
		hasFailed := slices.ContainsFunc(failed, func(f failedTrigger) bool { return f.id == id })
		if !hasFailed && slices.ContainsFunc(steps, func(step *state.Step) bool { return step.ID == d.Step }) {
			if err := tx.ClearDue(d); err != nil {
				return err
			}
		}
	}
	for _, f := range failed {
		if f.id.Name == "" {
			continue
		}
		d := s.rows[f.id]
		d.Lineage, d.Leaf, d.Name = s.lineage, f.id.Leaf, f.id.Name
		if err := tx.SetDue(d); err != nil {
			return err
		}
	}
	return nil
}
