package plan

import (
	"context"
	"fmt"
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// TypeOfRequest returns the resource type that handles a request.
func TypeOfRequest(r port.Request) *port.ResourceType { return typeUnlessLeft(r.Sort, r.Leave) }

// TypeOfStep returns the resource type that undoes a journaled change. It has no Reconciler if this golem does not know the type.
func TypeOfStep(s *state.Step) *port.ResourceType { return typeUnlessLeft(s.Sort, len(s.Inverse) == 0) }

// typeUnlessLeft returns a resource type or, if isLeft is set, a stand-in that changes only the journal.
func typeUnlessLeft(sort string, isLeft bool) *port.ResourceType {
	t := port.TypeOf(sort)
	if !isLeft || t.Reconciler == nil {
		return t
	}
	all := func(turns []*port.Turn) int { return len(turns) }
	return &port.ResourceType{Name: sort, Reconciler: leaving{t.Reconciler, t}, Batches: port.Batches{Batch: all}}
}

// A leaving is the reconciler for removed glyphs with on_undeclare = "leave". It deletes them from the journal, and does
// not change the host. With a resource's last glyph, the journal also drops its saved original state.
type leaving struct {
	port.Reconciler
	of *port.ResourceType
}

// Turn implements Reconciler.
func (l leaving) Turn(_ context.Context, w *port.World, r port.Request) (*port.Turn, error) {
	t := &port.Turn{Request: r}
	if r.Record == nil || len(r.Drop) == 0 {
		return t, nil
	}
	after := *r.Record
	after.Layers = slices.DeleteFunc(slices.Clone(after.Layers), func(layer state.Layer) bool { return r.Drop[layer.Key] != nil })
	step := &state.Step{Lineage: r.Lineage, Leaf: r.Leaf, Sort: r.Sort, Resource: r.Resource, Before: r.Record}
	if len(after.Layers) > 0 {
		step.After = &after
	}
	t.Step = step
	for _, layer := range r.Record.Layers {
		g := r.Drop[layer.Key]
		if g == nil {
			continue
		}
		kind := port.KindOf(g.Kind)
		if port.FormOf(g).IsBase() && len(after.Layers) > 0 {
			return nil, &LeaveError{layer.Key, after.Layers[0].Key}
		}
		if g.OnUndeclare != "leave" {
			t.Undeclare(kind, layer.Key, g, port.Change{Effect: port.EffectForget, Reason: succeededReason(w, g)}, false)
			continue
		}
		change := port.Change{Effect: port.EffectForget, Reason: `left as it is: it was declared with on_undeclare = "leave"`}
		t.Part(kind, layer.Key, g, nil, state.Remove, change, false)
		l.listUnit(t, layer.Key)
	}
	if len(t.Changes) == 0 {
		t.Step = nil
	}
	return t, nil
}

// A LeaveError reports that golem cannot stop managing a file while other glyphs edit it, because it could then not undo
// those edits.
type LeaveError struct{ Base, On scrolls.Key }

func (e *LeaveError) Error() string {
	return fmt.Sprintf("leave %s: %s changes it too, and golem could not undo that alone", e.Base, e.On)
}

// Hint suggests a fix.
func (e *LeaveError) Hint() string {
	return fmt.Sprintf("remove %s from the scroll too, or keep %s in it", e.On, e.Base)
}

// listUnit adds a plan entry for a systemd unit that golem stops managing.
func (l leaving) listUnit(t *port.Turn, key scrolls.Key) {
	if l.of.UnitOf != nil {
		t.Units = append(t.Units, port.UnitEffect{
			Do: "forget", Unit: l.of.UnitOf(t.Resource), Key: key, Reason: `left as it is: on_undeclare = "leave"`,
		})
	}
}

// Prepare implements port.Reconciler.
func (l leaving) Prepare(ctx context.Context, w *port.World, t *port.Turn) error {
	if l.of.PrepareLeft != nil && t.Step != nil {
		return l.of.PrepareLeft(ctx, w, t)
	}
	return nil
}

// Capture implements Reconciler: the host is not touched.
func (leaving) Capture(context.Context, *port.World, port.Store, []*port.Turn) error { return nil }

// Enact implements Reconciler.
func (leaving) Enact(context.Context, *port.World, port.Store, []*port.Turn) (int, error) {
	return -1, nil
}

// Undo implements Reconciler.
func (leaving) Undo(context.Context, *port.World, port.Store, *state.Step) error { return nil }

// Foresee implements Reconciler.
func (leaving) Foresee(context.Context, *port.World, *state.Step) error { return nil }

// successorOf returns the declared glyph that takes the place of a removed glyph, or nil; see port.Kind.Succeeds.
// It works only while planning, because it reads w.Glyphs.
func successorOf(w *port.World, old *scrolls.Glyph) *scrolls.Glyph {
	candidates := port.Remember(w, "possible successors", func() (all []*scrolls.Glyph) {
		for _, g := range w.Glyphs {
			if port.KindOf(g.Kind).Succeeds != nil {
				all = append(all, g)
			}
		}
		return all
	})
	for _, g := range candidates {
		if port.KindOf(g.Kind).Succeeds(g, old) {
			return g
		}
	}
	return nil
}

// succeededReason returns the plan's text for a removed glyph that is not undone, because another glyph replaces it.
func succeededReason(w *port.World, old *scrolls.Glyph) string {
	if g := successorOf(w, old); g != nil {
		return string(g.Key) + " takes its place"
	}
	return "another glyph takes its place"
}

// ReadBack implements Reconciler.
func (leaving) ReadBack(context.Context, *port.World, *port.Reading) error { return nil }
