package plan

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/scrolls"
	"golem/state"
)

// UndoTriggers returns the triggers that an undo fires for the keys that it restores, in firing order. A failed leaf, a
// recovery, an automatic rollback and golem rollback all use it.
//
// The two lists hold the triggers from both sides of the undo, each in its scroll's order. A trigger watches the keys of
// both sides. Where the orders differ, the first list decides. isRemoved reports whether the undo removes a trigger's
// glyph. Such a trigger fires only if FiresInRollback allows it.
func UndoTriggers(first, second []Trigger, isRemoved func(Trigger) bool) []Trigger {
	var all []Trigger
	merge := func(t Trigger, at int) int {
		if i := slices.IndexFunc(all, t.isSame); i >= 0 {
			all[i].On = slices.Concat(all[i].On, t.On)
			return i
		}
		t.Removed = isRemoved(t)
		if !t.Removed || FiresInRollback(t.Glyph) {
			all = slices.Insert(all, at, t)
		}
		return at
	}
	for _, t := range first {
		merge(t, len(all))
	}
	next := len(all)
	for _, t := range slices.Backward(second) {
		next = merge(t, next)
	}
	return all
}

func (t Trigger) isSame(other Trigger) bool {
	return t.Glyph.Key == other.Glyph.Key && t.ID() == other.ID()
}

// IsRemovedCommand reports whether t reruns a command that an undo removes. A failure of that command is only reported.
func (t Trigger) IsRemovedCommand() bool { return t.Removed && t.runsCommand() }

// listRemovedTriggers adds the triggers that the last applied scroll had, and that the new one lacks. A rollback fires
// them. Any other run only reloads units, at its end, and warns of the restarts and commands that it omits.
func (pl *planner) listRemovedTriggers() {
	isRemoved := func(t Trigger) bool { return t.Removed }
	if pl.Back != nil {
		pl.plan.Triggers = UndoTriggers(pl.plan.Triggers, append(pl.appliedTriggers(), pl.forgottenTriggers()...), isRemoved)
		return
	}
	for _, t := range UndoTriggers(pl.appliedTriggers(), nil, isRemoved) {
		if t.firesOnUndeclare() {
			t.Leaf = WaveLeaf
			pl.plan.Triggers = append(pl.plan.Triggers, t)
		} else {
			pl.omittedTriggers = append(pl.omittedTriggers, t)
		}
	}
}

func (t Trigger) firesOnUndeclare() bool {
	return t.Action == "reload" && port.TypeOfGlyph(t.Glyph).Triggers.FiresLast
}

// appliedTriggers returns the triggers of the glyphs that the run removes, in the order of the last applied scroll. In
// a rollback it includes the applied triggers of the glyphs that stay.
func (pl *planner) appliedTriggers() (all []Trigger) {
	for i, was := range pl.plan.oldApplied {
		declared, key := port.TriggersOf(was.Glyph), was.Glyph.Key
		if len(declared) == 0 || !pl.selection.Has(key) {
			continue
		}
		g, k := pl.newVersionOf(was), pl.plan.sharedKeys[key]
		for _, t := range declared {
			switch {
			case successorOf(pl.World, was.Glyph) != nil:
			case g == nil && k != nil && k.Was.HasForeignShare(): // the key stays; see addUndeclaredTriggers
			case g == nil:
				all = append(all, removedTrigger(t, pl.firstStayingLeaf(pl.plan.oldApplied[i:]), was.Glyph, was.Resource))
			case pl.Back == nil || derivesTriggers(was):
			case k == nil || k.isRemoved():
				all = append(all, pl.newTrigger(t, g.Leaf, g, was.Resource))
			case k.isDeclaredIn(was.Leaf): // addUndeclaredTriggers covers the other leaves
				all = append(all, pl.sharedTrigger(k, t, was.Leaf))
			}
		}
	}
	return all
}

// derivesTriggers reports whether a glyph's kind works out a triggered change from the declared arguments, as a
// recursive directory does. The triggers of another version mean nothing to such a glyph.
func derivesTriggers(was *state.Applied) bool {
	plansChange := port.TypeOf(was.Sort).Triggers.TriggerTurn != nil
	return plansChange && port.KindOf(was.Glyph.Kind).UndoWords == nil
}

// newVersionOf returns the declared glyph that continues an applied one, also under another key, or nil.
func (pl *planner) newVersionOf(was *state.Applied) *scrolls.Glyph {
	if at, isDeclared := pl.sourcePositions[was.Glyph.Key]; isDeclared {
		return pl.allGlyphs[at]
	}
	for _, g := range pl.allGlyphs {
		hasResource := g.Kind == was.Glyph.Kind && pl.locations[g].Resource == was.Resource
		if hasResource || g.MovedFrom == was.Glyph.Key {
			return g
		}
	}
	return nil
}

// firstStayingLeaf returns the first leaf of the given glyphs that stays declared, or WaveLeaf. A trigger that fires there
// keeps the scroll's order, although removed leaves run in reverse.
func (pl *planner) firstStayingLeaf(applied []*state.Applied) string {
	for _, a := range applied {
		if at, runs := pl.leafIndex[a.Leaf]; runs && !pl.plan.Leaves[at].Gone {
			return a.Leaf
		}
	}
	return WaveLeaf
}

// forgottenTriggers returns the triggers of glyphs that came and went since the rollback's target, for example with a
// failed leaf. Each watches only the keys that have not changed since its glyph came.
func (pl *planner) forgottenTriggers() (all []Trigger) {
	for _, s := range pl.Back.Since {
		for _, part := range s.Glyphs {
			if part.New == nil || !FiresInRollback(part.New) {
				continue
			}
			isManaged := pl.snap.Records[host.RecordKey(s.Sort, s.Resource)] != nil
			if _, isDeclared := pl.sourcePositions[part.Key]; isDeclared || isManaged {
				continue
			}
			for _, t := range port.TriggersOf(part.New) {
				watch, loaded := triggers.Of(t, part.New), port.Trigger{Action: t.Action}
				for _, a := range pl.plan.oldApplied {
					if a.Step < s.ID && (watch.CoversFile(a.Glyph.Key, a.Resource) || watch.CoversGlyph(a.Glyph)) {
						loaded.On = append(loaded.On, string(a.Glyph.Key))
					}
				}
				all = append(all, removedTrigger(loaded, WaveLeaf, part.New, s.Resource))
			}
		}
	}
	return all
}

func removedTrigger(t port.Trigger, leaf string, g *scrolls.Glyph, resource string) Trigger {
	return Trigger{Trigger: t, Leaf: leaf, Glyph: g, Sort: port.FormOf(g).Sort, Resource: resource, Removed: true}
}

// markRerunCommands takes the removed commands that this rollback runs again off the list "Cannot be undone".
func (pl *planner) markRerunCommands() {
	for _, d := range pl.plan.Due {
		if !d.IsRemovedCommand() {
			continue
		}
		for _, leaf := range pl.plan.Leaves {
			for _, t := range leaf.Turns {
				if t.Drop[d.Glyph.Key] != nil && len(t.Changes) > 0 {
					t.Changes[0].Irreversible = nil
				}
			}
		}
	}
}
