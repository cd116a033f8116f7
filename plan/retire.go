package plan

import (
	"cmp"
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// scheduleEarlyUndos handles changed glyphs whose old version is undone before the new one is applied, like command
// glyphs. Setting undoFirst moves that undo among the run's removals, when everything declared above the glyph still
// exists. It is set if an earlier glyph is removed, if several such glyphs change, or if Kind.UndoesApart requires it.
func (pl *planner) scheduleEarlyUndos() {
	type version struct {
		task  *leafTask
		old   *scrolls.Glyph
		apart bool
	}
	var changed []version
	for _, r := range pl.resourceOrder {
		if r.record == nil || len(r.record.Layers) != 1 || r.record.Layers[0].Lineage != pl.Lineage {
			continue
		}
		old := r.record.Layers[0].Glyph
		kind := port.KindOf(old.Kind)
		if kind == nil || kind.UndoesFirst == nil {
			continue
		}
		undoesFirst := func(g *scrolls.Glyph) bool {
			return kind.UndoesFirst(old, g) && (kind.Restores == nil || !kind.Restores(pl.World, r.record.Resource, old, g))
		}
		for _, w := range r.tasks {
			set := w.mergedSet((*Share).needsReconcile)
			if i := slices.IndexFunc(set, undoesFirst); i >= 0 {
				changed = append(changed, version{w, old, kind.UndoesApart != nil && kind.UndoesApart(old, set[i])})
			}
		}
	}
	for _, v := range changed {
		if v.apart || len(changed) > 1 || pl.oldPosition(v.old.Key) > pl.firstRemovedPosition {
			v.task.undoFirst = v.old
		}
	}
}

// Behind reports whether key came after other in the last applied scroll. It returns true if other is empty.
func (p *Plan) Behind(key, other scrolls.Key) bool {
	return other == "" || p.oldPositions()[key] > p.oldPositions()[other]
}

// StoodBefore reports whether t removes a glyph that came before key in the last applied scroll.
func (p *Plan) StoodBefore(t *port.Turn, key scrolls.Key) bool {
	for drop := range t.Drop {
		if p.Behind(key, drop) {
			return true
		}
	}
	return false
}

// Undeclared returns the lineage's applied glyphs that the scroll no longer declares.
func (p *Plan) Undeclared() []*state.Applied {
	declared := make(map[scrolls.Key]bool, len(p.declaredKeys))
	for _, key := range p.declaredKeys {
		declared[state.KeyOfSlot(key)] = true
	}
	var all []*state.Applied
	for _, a := range p.oldApplied {
		if one := *a; !declared[a.Glyph.Key] {
			one.Key = a.Glyph.Key
			all = append(all, &one)
		}
	}
	return all
}

// warnOfBrokenUndos marks a path's removal as irreversible if the undo command of a remaining glyph mentions the path.
func (pl *planner) warnOfBrokenUndos() {
	var commands []*scrolls.Glyph
	for _, g := range pl.plan.managedGlyphs {
		if port.UndoNeeds(g) {
			commands = append(commands, g)
		}
	}
	slices.SortFunc(commands, func(a, b *scrolls.Glyph) int { return cmp.Compare(a.Key, b.Key) })
	for _, leaf := range pl.plan.Leaves {
		for _, t := range leaf.Turns {
			removesPath := t.Removes() && t.Acts && t.Sort == port.PathSort
			if !removesPath || len(t.Changes) == 0 {
				continue
			}
			for _, g := range commands {
				if undoOf(t).IsNamedByUndoOf(g) {
					c := &t.Changes[0]
					c.Irreversible = append(slices.Clip(c.Irreversible), string(g.Key)+" stays, and its undo needs this")
				}
			}
		}
	}
}
