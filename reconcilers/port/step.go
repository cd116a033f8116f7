package port

import (
	"cmp"
	"slices"

	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

// This file builds the journal entry (Step) of a planned change. Every reconciler uses it in the same order:
//
//	t.Begin()                                  // an empty step
//	if t.Judge(kind, old, g, acts, &c, drift) {  // for each declared glyph
//		t.Declare(kind, old, g, c, acts)
//	}
//	t.Undeclare(kind, key, g, c, acts)           // for each removed glyph
//	t.Step.After = t.NewRecord(found, after, layers...)
//
// Each change appears in two places: in Turn.Changes for the plan, and in Step.Glyphs for the journal.
// These functions keep the two consistent.

// Layer returns the journal's entry for the glyph with this key on the resource, or nil.
func (r *Request) Layer(key scrolls.Key) *state.Layer {
	if r.Record == nil {
		return nil
	}
	for i := range r.Record.Layers {
		if l := &r.Record.Layers[i]; l.Key == key {
			return l
		}
	}
	return nil
}

// Owns reports whether a glyph in the journal is one of the request's scroll. A key that several scrolls share is
// recorded under only one of them.
func (r *Request) Owns(l state.Layer) bool {
	return l.Lineage == r.Lineage || r.Drop[l.Key] != nil || slices.ContainsFunc(r.Set, func(g *scrolls.Glyph) bool { return g.Key == l.Key })
}

// OnlyLayer returns the journal's entry for the glyph of a single-glyph resource, or nil.
func (r *Request) OnlyLayer() *state.Layer {
	if r.Record == nil || len(r.Record.Layers) == 0 {
		return nil
	}
	return &r.Record.Layers[0]
}

// Same reports whether g has the same key and content as the glyph that was last applied (old).
func (k *Kind) Same(old *state.Layer, g *scrolls.Glyph) bool {
	return old != nil && old.Key == g.Key && k.SameContent(old.Glyph, g)
}

// Unobserved reports whether --no-observe skips g, because g is unchanged since the last apply.
// If so, it adds g to t.Noops.
func (t *Turn) Unobserved(kind *Kind, old *state.Layer, g *scrolls.Glyph) bool {
	if !t.NoObserve || !kind.Same(old, g) {
		return false
	}
	t.Noops = append(t.Noops, g.Key)
	return true
}

// Begin resets t's journal entry and plan entries, so that t can be planned again.
func (t *Turn) Begin() {
	t.Changes, t.Noops = nil, nil
	t.Step = &state.Step{Lineage: t.Lineage, Leaf: t.Leaf, Sort: t.Sort, Resource: t.Resource, Before: t.Record}
}

// Judge sets c.Op for a declared glyph to install, replace or repair. If there is nothing to do, it adds the glyph to
// t.Noops and returns false.
//
// acts is true if the host changes for the glyph; otherwise c.Reason becomes "already correct".
// drift describes somebody else's change, and becomes the reason of a repair.
func (t *Turn) Judge(kind *Kind, old *state.Layer, g *scrolls.Glyph, acts bool, c *Change, drift string) bool {
	already := ""
	switch {
	case old == nil:
		c.Op, already = state.Install, "already correct"
	case !kind.Same(old, g):
		c.Op, already = state.Replace, "already correct"
	case acts && !t.NoObserve:
		c.Op, c.Drift, c.Reason = state.Repair, true, drift
	default:
		t.Noops = append(t.Noops, g.Key)
		return false
	}
	if !acts {
		c.Effect, c.Reason = EffectRecord, already
	}
	return true
}

// Declare adds a declared glyph's change, as completed by Judge, to t. old is the glyph's last applied version, or nil.
func (t *Turn) Declare(kind *Kind, old *state.Layer, g *scrolls.Glyph, c Change, acts bool) {
	var was *scrolls.Glyph
	if old != nil {
		was = old.Glyph
	}
	t.Part(kind, g.Key, was, g, c.Op, c, acts)
}

// Undeclare adds plan and journal entries to t for a glyph that was removed from the scroll.
func (t *Turn) Undeclare(kind *Kind, key scrolls.Key, g *scrolls.Glyph, c Change, acts bool) {
	t.Part(kind, key, g, nil, state.Remove, c, acts)
}

// Supersede journals the removal of a glyph whose resource is now declared under another key, as after a rename. The
// plan shows only the new glyph.
func (t *Turn) Supersede(kind *Kind, key scrolls.Key, g *scrolls.Glyph, reason string) {
	t.Step.Glyphs = append(t.Step.Glyphs, state.StepGlyph{Op: state.Remove, Key: key, CID: kind.CID(g), Old: g, Leaf: t.Leaf, Reason: reason})
}

// Part adds one glyph's change to both t.Changes and t.Step.
func (t *Turn) Part(kind *Kind, key scrolls.Key, old, next *scrolls.Glyph, op state.Op, c Change, changed bool) {
	g := cmp.Or(next, old)
	c.Key, c.Kind, c.Op, c.Description = key, g.Kind, op, kind.Description(g)
	c.keepCause()
	t.Changes = append(t.Changes, c)
	leaf := t.Leaf
	if t.Shares && next != nil && next.Leaf != "" {
		leaf = next.Leaf // a glyph that several leaves declare is recorded under the first of them
	}
	t.Step.Glyphs = append(t.Step.Glyphs, state.StepGlyph{
		Op: op, Key: key, CID: t.cid(kind, g), Old: old, New: next, Leaf: leaf, Changed: changed, Reason: c.Reason,
	})
}

// cid returns g's content id. It reuses the id from the approved plan if possible, to avoid hashing again.
func (t *Turn) cid(kind *Kind, g *scrolls.Glyph) scrolls.ContentID {
	if at := len(t.Step.Glyphs); t.Planned != nil && t.Planned.Step != nil && at < len(t.Planned.Step.Glyphs) {
		if was := t.Planned.Step.Glyphs[at]; was.New == g || was.New == nil && was.Old == g {
			return was.CID
		}
	}
	return kind.CID(g)
}

// NewRecord returns the journal's entry for the resource, given its state before golem first managed it and its state
// after this change. If the journal already has the former state, that value is kept.
func (t *Turn) NewRecord(found, after any, layers ...state.Layer) *state.Record {
	rec := &state.Record{Sort: t.Sort, Resource: t.Resource, After: host.Encode(after), Layers: layers}
	if t.Record != nil {
		rec.Found = t.Record.Found
	} else {
		rec.Found = host.Encode(found)
	}
	return rec
}

// NewLayer returns the journal's entry for an applied glyph. changed is true if golem has ever changed the host for it.
func (t *Turn) NewLayer(g *scrolls.Glyph, changed bool) state.Layer {
	return state.Layer{Key: g.Key, Lineage: t.Lineage, Glyph: g, Changed: changed}
}
