package apply

import (
	"fmt"
	"maps"
	"slices"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// postponeRemovals returns the leaf without the removals of resources that a command's failed undo may still need. A
// later run removes them, once that undo has succeeded.
func (x *executor) postponeRemovals(leaf *plan.Leaf) *plan.Leaf {
	command := x.lastCommandNotUndone()
	if command == "" {
		return leaf
	}
	own := *leaf
	own.Turns = nil
	var postponed []*port.Turn
	var keys []scrolls.Key
	for _, t := range leaf.Turns {
		if !t.Removes() || !t.Acts || !x.plan.StoodBefore(t, command) {
			own.Turns = append(own.Turns, t)
			continue
		}
		postponed = append(postponed, t)
		keys = slices.AppendSeq(keys, maps.Keys(t.Drop))
	}
	if len(postponed) == 0 {
		return leaf
	}
	for _, t := range own.Turns {
		t.BatchPlan = nil // computed for the larger batch, so no longer valid
	}
	x.paths.keep(postponed)
	x.report.leaf(leaf.Path).postponedRemovals += len(keys)
	x.events.leafFailed(x.report, leaf.Path, &postponedRemovalError{keys, command})
	return &own
}

// lastCommandNotUndone returns the last command, in scroll order, that should have been undone by now but is still
// applied, or "".
func (x *executor) lastCommandNotUndone() (last scrolls.Key) {
	consider := func(key scrolls.Key, g *scrolls.Glyph, sort, resource string) {
		record := x.world.Records[host.RecordKey(sort, resource)]
		inForce := record != nil && slices.ContainsFunc(record.Layers, func(l state.Layer) bool { return l.Key == key })
		if inForce && reconcilers.UndoNeeds(g) && x.plan.Behind(key, last) {
			last = key
		}
	}
	if x.commandUndoLeaves == nil {
		x.commandUndoLeaves = slices.DeleteFunc(append([]*plan.Leaf{}, x.plan.Leaves...), func(l *plan.Leaf) bool { return !slices.ContainsFunc(l.Turns, undoNeedsEarlierGlyphs) })
	}
	for _, leaf := range x.commandUndoLeaves {
		if r := x.report.leaf(leaf.Path); !r.hasEnded || r.Outcome == Settled {
			continue
		}
		for _, t := range leaf.Turns {
			if (t.Removes() || t.Retires) && t.Acts {
				for key, g := range t.Drop {
					consider(key, g, t.Sort, t.Resource)
				}
			}
		}
	}
	if len(x.excluded) > 0 {
		for _, a := range x.plan.Undeclared() {
			if x.excluded[a.Leaf] != nil {
				consider(a.Key, a.Glyph, a.Sort, a.Resource)
			}
		}
	}
	return last
}

// undoNeedsEarlierGlyphs reports whether a turn removes a glyph whose undo may depend on the glyphs declared before it.
func undoNeedsEarlierGlyphs(t *port.Turn) bool {
	for _, g := range t.Drop {
		if reconcilers.UndoNeeds(g) {
			return true
		}
	}
	return false
}

// A postponedRemovalError explains why some glyphs cannot be removed yet.
type postponedRemovalError struct {
	keys    []scrolls.Key
	command scrolls.Key
}

func (e *postponedRemovalError) Error() string {
	what := string(slices.Min(e.keys))
	if more := len(e.keys) - 1; more > 0 {
		what += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("%s cannot be removed yet: %s must be undone first, and may need it", what, e.command)
}
