package plan

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A leafTurns has the turns of one leaf, sorted by what they do.
type leafTurns struct {
	removes []remove
	sets    []*port.Turn // what is declared, in source order
	left    []*port.Turn // what only the journal drops
	// derived has removes of any leaf that work out anew what was derived from files of this one.
	derived []remove
	// lastPlace is at least the highest place of a remove in this leaf and in those after it.
	lastPlace int
}

// A remove is a turn of which nothing stays declared.
type remove struct {
	*port.Turn
	leaf  int
	place int // of its first glyph in the scroll as that was last applied
	// shares says that other leaves change the resource, too. Then each does it in its own turn, since one that
	// fails has to be undone before the next one builds on it.
	shares bool
}

// parts lists the leaves in the order of the run, each with its turns: removes, what is declared, then what only
// the journal drops. Before a leaf takes something away, all leaves behind it undo what goes of them: that may
// need what stands in front of it. Such a leaf has several parts.
func (m *maker) parts() []*Leaf {
	leaves := m.sortTurns()
	var parts []*Leaf
	latest := map[int]*Leaf{}
	add := func(leaf int, turns ...*port.Turn) {
		part := latest[leaf]
		if part == nil || part != parts[len(parts)-1] {
			if part != nil {
				part.GoesOn = true
			}
			whole := *m.plan.Leaves[leaf]
			part = &whole
			latest[leaf], parts = part, append(parts, part)
		}
		part.Turns = append(part.Turns, turns...)
	}
	for i := range leaves {
		for _, r := range removesAt(leaves, i) {
			add(r.leaf, r.Turn)
		}
		if rest := slices.Concat(leaves[i].sets, leaves[i].left); len(rest) > 0 || latest[i] == nil || !m.plan.Leaves[i].Gone {
			add(i, rest...) // without turns, too: its triggers and checks are due here
		}
		for _, r := range leaves[i].derived {
			add(r.leaf, r.Turn)
		}
	}
	return parts
}

// sortTurns sorts the turns of each leaf.
func (m *maker) sortTurns() []leafTurns {
	leaves := make([]leafTurns, len(m.plan.Leaves))
	sets := make([]*port.Turn, len(m.glyphs)) // by the place of their first glyph
	for _, r := range m.order {               // in order of first mention
		for _, w := range r.wants {
			i := w.leaf
			leaf := &leaves[i]
			for _, t := range w.turns {
				switch {
				case t.Leave:
					leaf.left = append(leaf.left, t)
				case t.Retires && t.Step == nil: // there is nothing to undo
				case t.Retires:
					leaf.removes = append(leaf.removes, remove{t, i, m.placeWas(w.retires.Key), false})
				case len(w.Set) == 0:
					leaf.removes = append(leaf.removes, remove{t, i, w.place, len(r.wants) > 1 || len(w.shares) > 0})
				default:
					sets[w.place] = t
				}
			}
		}
	}
	for i, t := range sets {
		if t != nil {
			leaf := &leaves[m.leafAt[m.glyphs[i].Leaf]]
			leaf.sets = append(leaf.sets, t)
		}
	}
	raiseDirectories(leaves)
	for i, last := len(leaves)-1, math.MinInt; i >= 0; i-- {
		for _, r := range leaves[i].removes {
			last = max(last, r.place)
		}
		leaves[i].lastPlace = last
	}
	return leaves
}

// raiseDirectories lets a directory come back before what comes back in it, wherever the scroll had the two.
func raiseDirectories(leaves []leafTurns) {
	var back []*remove
	dirs := map[string]*remove{}
	for _, leaf := range leaves {
		for i := range leaf.removes {
			r := &leaf.removes[i]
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
				d.place = max(d.place, r.place+up+1)
			}
		}
	}
}

// removesAt takes the removes that run when a leaf's turn has come, in reverse of the scroll's order: its own, and
// if they take something away, those of the leaves behind it that can go that early.
func removesAt(leaves []leafTurns, at int) []remove {
	now := leaves[at].removes
	acts := slices.DeleteFunc(slices.Clone(now), func(r remove) bool { return !r.Acts })
	if len(acts) > 0 {
		first := slices.MinFunc(acts, func(a, b remove) int { return cmp.Compare(a.place, b.place) }).place
		for i := at + 1; i < len(leaves) && leaves[i].lastPlace > first; i++ {
			early := func(r remove) bool { return !r.shares && r.place > first && !leaves[i].holdsBack(r) }
			now = append(now, slices.DeleteFunc(slices.Clone(leaves[i].removes), func(r remove) bool { return !early(r) })...)
			leaves[i].removes = slices.DeleteFunc(leaves[i].removes, early)
		}
	}
	slices.SortStableFunc(now, func(a, b remove) int { return cmp.Compare(b.place, a.place) })
	now = slices.DeleteFunc(now, func(r remove) bool { return postponed(leaves, at, r) })
	return reconcilers.SortUndos(now, func(r remove) reconcilers.Undo { return undoOf(r.Turn) })
}

// holdsBack reports whether a remove waits for its own leaf: a file has remove_early = false, and the leaf stays declared.
func (l *leafTurns) holdsBack(r remove) bool {
	for _, g := range r.Drop {
		if g != nil && g.Attrs["remove_early"] == false {
			return len(l.sets) > 0
		}
	}
	return false
}

// postponed leaves a remove to a later leaf if it derives from files that go back only there.
func postponed(leaves []leafTurns, at int, r remove) bool {
	if r.Retires {
		return false // another version runs in its leaf, and works out anew what was derived
	}
	if !undoOf(r.Turn).Derives() {
		return false
	}
	for i := len(leaves) - 1; i >= at; i-- {
		leaf := &leaves[i]
		if slices.ContainsFunc(leaf.sets, func(t *port.Turn) bool { return len(t.Drop) > 0 && undoOf(r.Turn).Waits(undoOf(t)) }) {
			leaf.derived = append(leaf.derived, r)
			return true
		}
		if i > at && slices.ContainsFunc(leaf.removes, func(f remove) bool { return undoOf(r.Turn).Waits(undoOf(f.Turn)) }) {
			leaf.removes = append(leaf.removes, r)
			for j := at; j <= i; j++ {
				leaves[j].lastPlace = max(leaves[j].lastPlace, r.place)
			}
			return true
		}
	}
	return false
}

// undoOf tells what a turn undoes.
func undoOf(t *port.Turn) reconcilers.Undo {
	return reconcilers.Undo{Sort: t.Sort, Resource: t.Resource, Glyphs: slices.Collect(maps.Values(t.Drop))}
}
