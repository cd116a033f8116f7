package plan

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A leafTurns holds the turns of one leaf, grouped by when they run.
type leafTurns struct {
	removals         []removal
	applyTurns       []*port.Turn // turns that apply declared glyphs, in source order
	journalOnlyTurns []*port.Turn // turns that drop glyphs from the journal without changing the host
	// lateRemovals holds removals, from any leaf, whose undo regenerates data from files that this leaf restores.
	lateRemovals []removal
	// maxPosition is an upper bound for the oldPosition of the removals in this and all later leaves.
	maxPosition int
}

// A removal is a turn that only removes glyphs.
type removal struct {
	*port.Turn
	leaf        int
	oldPosition int // lowest index of the removed glyphs in the last applied scroll
	// isShared is true if other leaves act on the same resource. Such a removal never runs ahead of its leaf, because a
	// failed leaf must be undone before the next leaf builds on its changes.
	isShared bool
}

// orderLeafParts returns the leaves in execution order. Each runs its removals, then its declared glyphs, and then its
// journal-only turns.
//
// Undoing a glyph may need anything declared above it, so a later leaf's removals may run before an earlier leaf's. The
// later leaf is then split into several parts. It still fails as a whole: if one part fails, all parts are undone.
func (pl *planner) orderLeafParts() []*Leaf {
	leaves := pl.groupTurnsByLeaf()
	var parts []*Leaf
	latest := map[int]*Leaf{}
	add := func(leaf int, turns ...*port.Turn) {
		part := latest[leaf]
		if part == nil || part != parts[len(parts)-1] {
			if part != nil {
				part.GoesOn = true
			}
			whole := *pl.plan.Leaves[leaf]
			part = &whole
			latest[leaf], parts = part, append(parts, part)
		}
		part.Turns = append(part.Turns, turns...)
	}
	for i := range leaves {
		for _, r := range takeRemovals(leaves, i) {
			add(r.leaf, r.Turn)
		}
		hasEnded := latest[i] != nil && pl.plan.Leaves[i].Gone && len(pl.plan.Leaves[i].Needs) == 0
		if rest := slices.Concat(leaves[i].applyTurns, leaves[i].journalOnlyTurns); len(rest) > 0 || !hasEnded {
			add(i, rest...) // add even an empty part: the leaf's triggers and checks run here, and its needs are checked
		}
		for _, r := range leaves[i].lateRemovals {
			add(r.leaf, r.Turn)
		}
	}
	return parts
}

// groupTurnsByLeaf returns the turns of each leaf, indexed like Plan.Leaves.
func (pl *planner) groupTurnsByLeaf() []leafTurns {
	leaves := make([]leafTurns, len(pl.plan.Leaves))
	sets := make([]*port.Turn, len(pl.selectedGlyphs)) // indexed by the position of the turn's first glyph
	for _, r := range pl.resourceOrder {
		for _, task := range r.tasks {
			i := task.leafIndex
			leaf := &leaves[i]
			for _, t := range task.turns {
				switch {
				case t.Leave:
					leaf.journalOnlyTurns = append(leaf.journalOnlyTurns, t)
				case t.Retires && t.Step == nil: // the old version of a changed glyph has nothing to undo
				case t.Retires:
					leaf.removals = append(leaf.removals, removal{t, i, pl.oldPosition(task.undoFirst.Key), false})
				case len(task.Set) == 0:
					leaf.removals = append(leaf.removals, removal{t, i, task.position, len(r.tasks) > 1 || len(task.shares) > 0})
				default:
					sets[task.position] = t
				}
			}
		}
	}
	for i, t := range sets {
		if t != nil {
			leaf := &leaves[pl.leafIndex[pl.selectedGlyphs[i].Leaf]]
			leaf.applyTurns = append(leaf.applyTurns, t)
		}
	}
	restoreParentsFirst(leaves)
	for i, last := len(leaves)-1, math.MinInt; i >= 0; i-- {
		for _, r := range leaves[i].removals {
			last = max(last, r.oldPosition)
		}
		leaves[i].maxPosition = last
	}
	return leaves
}

// restoreParentsFirst reorders the removals that bring back deleted paths, so that a directory is restored before its
// contents. It does so by raising the directory's oldPosition, since higher positions run first.
func restoreParentsFirst(leaves []leafTurns) {
	var back []*removal
	dirs := map[string]*removal{}
	for _, leaf := range leaves {
		for i := range leaf.removals {
			r := &leaf.removals[i]
			if r.Replacement == nil || r.Replacement.From.Type != host.Absent || r.Replacement.To.Type == host.Absent {
				continue
			}
			if back = append(back, r); r.Replacement.To.Type == host.Dir {
				dirs[r.Resource] = r
			}
		}
	}
	for _, r := range back {
		for up, dir := range host.Ancestors(r.Resource) {
			if d := dirs[dir]; d != nil {
				d.oldPosition = max(d.oldPosition, r.oldPosition+up+1)
			}
		}
	}
}

// takeRemovals returns the removals that run at the start of leaves[at], in reverse source order. If the leaf's own
// removals change the host, it also takes from later leaves the removals that may run early.
func takeRemovals(leaves []leafTurns, at int) []removal {
	now := leaves[at].removals
	acts := slices.DeleteFunc(slices.Clone(now), func(r removal) bool { return !r.Acts })
	if len(acts) > 0 {
		first := slices.MinFunc(acts, func(a, b removal) int { return cmp.Compare(a.oldPosition, b.oldPosition) }).oldPosition
		for i := at + 1; i < len(leaves) && leaves[i].maxPosition > first; i++ {
			early := func(r removal) bool { return !r.isShared && r.oldPosition > first && !leaves[i].forbidsEarlyRemoval(r) }
			now = append(now, slices.DeleteFunc(slices.Clone(leaves[i].removals), func(r removal) bool { return !early(r) })...)
			leaves[i].removals = slices.DeleteFunc(leaves[i].removals, early)
		}
	}
	slices.SortStableFunc(now, func(a, b removal) int { return cmp.Compare(b.oldPosition, a.oldPosition) })
	now = slices.DeleteFunc(now, func(r removal) bool { return postponeRemoval(leaves, at, r) })
	return SortUndos(now, func(r removal) Undo { return undoOf(r.Turn) })
}

// forbidsEarlyRemoval reports whether r must wait for its own leaf: it has remove_early = false, and the leaf still
// declares glyphs.
func (l *leafTurns) forbidsEarlyRemoval(r removal) bool {
	for _, g := range r.Drop {
		if g != nil && g.Attrs["remove_early"] == false {
			return len(l.applyTurns) > 0
		}
	}
	return false
}

// postponeRemoval reschedules r and returns true if r's undo regenerates data from files that a later turn restores.
func postponeRemoval(leaves []leafTurns, at int, r removal) bool {
	if r.Retires {
		return false // the new version runs later, and regenerates the data anyway
	}
	if !undoOf(r.Turn).Derives() {
		return false
	}
	for i := len(leaves) - 1; i >= at; i-- {
		leaf := &leaves[i]
		if slices.ContainsFunc(leaf.applyTurns, func(t *port.Turn) bool { return len(t.Drop) > 0 && undoOf(r.Turn).Waits(undoOf(t)) }) {
			leaf.lateRemovals = append(leaf.lateRemovals, r)
			return true
		}
		if i > at && slices.ContainsFunc(leaf.removals, func(f removal) bool { return undoOf(r.Turn).Waits(undoOf(f.Turn)) }) {
			leaf.removals = append(leaf.removals, r)
			for j := at; j <= i; j++ {
				leaves[j].maxPosition = max(leaves[j].maxPosition, r.oldPosition)
			}
			return true
		}
	}
	return false
}

func undoOf(t *port.Turn) Undo {
	return Undo{Sort: t.Sort, Resource: t.Resource, Glyphs: slices.Collect(maps.Values(t.Drop))}
}
