package apply

import (
	"slices"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

func hasNewSource(p *plan.Plan, leaf *plan.Leaf) bool {
	return slices.ContainsFunc(p.NewSources, func(s plan.NewSource) bool { return s.Turn.Leaf == leaf.Path })
}

// recordNewSources returns the writes that journal the proven URLs of a leaf that has succeeded.
func (x *executor) recordNewSources(leaf string, outcome state.Outcome) (writes []func(*state.Tx) error) {
	for _, s := range x.plan.NewSources {
		if s.Turn.Leaf != leaf || outcome != Settled {
			continue
		}
		record := x.world.Record(s.Turn.Sort, s.Turn.Resource)
		step := &state.Step{
			Run: x.record.ID, Lineage: x.record.Lineage, Leaf: leaf, Sort: s.Turn.Sort, Resource: s.Turn.Resource, Before: record, After: record,
			Glyphs: []state.StepGlyph{{Op: state.Noop, Key: s.New.Key, CID: port.CID(s.New), Old: s.Old, New: s.New, Leaf: leaf, Reason: "its source is new"}},
		}
		x.reportApplied(leaf, []*port.Turn{{Request: port.Request{Set: []*scrolls.Glyph{s.New}}, Step: step}})
		writes = append(writes, func(tx *state.Tx) error {
			if err := tx.Intend([]*state.Step{step}); err != nil {
				return err
			}
			return tx.Done(step)
		})
	}
	return writes
}
