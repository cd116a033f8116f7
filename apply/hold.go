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

// holdBack leaves out of a leaf what it was to remove, but what something that could not be undone yet may need for
// that. The next run that undoes this removes both.
func (x *executor) holdBack(leaf *plan.Leaf) *plan.Leaf {
	stuck := x.lastStuck()
	if stuck == "" {
		return leaf
	}
	own := *leaf
	own.Turns = nil
	var held []*port.Turn
	var keys []scrolls.Key
	for _, t := range leaf.Turns {
		if !t.Removes() || !t.Acts || !x.plan.StoodBefore(t, stuck) {
			own.Turns = append(own.Turns, t)
			continue
		}
		held = append(held, t)
		keys = slices.AppendSeq(keys, maps.Keys(t.Drop))
	}
	if len(held) == 0 {
		return leaf
	}
	for _, t := range own.Turns {
		t.BatchPlan = nil // the plan did not see what a smaller batch does together
	}
	x.paths.keepPaths(held)
	x.report.leaf(leaf.Path).waits += len(keys)
	x.events.leafFailed(x.report, leaf.Path, &heldError{keys, stuck})
	return &own
}

// lastStuck is the command that stood last in the scroll of those that were to be undone and are still in force,
// though the turn of their leaf is over; "" for none.
func (x *executor) lastStuck() (last scrolls.Key) {
	consider := func(key scrolls.Key, g *scrolls.Glyph, sort, resource string) {
		record := x.w.Records[host.RecordKey(sort, resource)]
		inForce := record != nil && slices.ContainsFunc(record.Layers, func(l state.Layer) bool { return l.Key == key })
		if inForce && reconcilers.UndoNeeds(g) && x.plan.Behind(key, last) {
			last = key
		}
	}
	if x.undoing == nil {
		x.undoing = slices.DeleteFunc(append([]*plan.Leaf{}, x.plan.Leaves...), func(l *plan.Leaf) bool { return !slices.ContainsFunc(l.Turns, undoHasNeeds) })
	}
	for _, leaf := range x.undoing {
		if r := x.report.leaf(leaf.Path); !r.ended || r.Outcome == Settled {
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
	if len(x.lacking) > 0 {
		for _, a := range x.plan.Undeclared() {
			if x.lacking[a.Leaf] != nil {
				consider(a.Key, a.Glyph, a.Sort, a.Resource)
			}
		}
	}
	return last
}

// undoHasNeeds reports whether a turn undoes a glyph that may need the glyphs before it for that.
func undoHasNeeds(t *port.Turn) bool {
	for _, g := range t.Drop {
		if reconcilers.UndoNeeds(g) {
			return true
		}
	}
	return false
}

// A heldError says why something stays for now.
type heldError struct {
	keys  []scrolls.Key
	stuck scrolls.Key
}

func (e *heldError) Error() string {
	what := string(slices.Min(e.keys))
	if more := len(e.keys) - 1; more > 0 {
		what += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("%s cannot be removed yet: %s must be undone first, and may need it", what, e.stuck)
}
