package port

import (
	"cmp"

	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

// This file builds the step of a turn. Every reconciler uses it in the same order:
//
//	t.Begin()                                  // an empty step
//	if t.Judge(kind, old, g, acts, &c, drift) {  // for each declared glyph
//		t.Declare(kind, old, g, c, acts)
//	}
//	t.Undeclare(kind, key, g, c, acts)           // for each glyph that goes
//	t.Step.After = t.NewRecord(found, after, layers...)
//
// kind is the glyph's. A change is told in two places: in Changes for the plan, and in the step's Glyphs for the
// journal. These functions keep the two in line.

// Layer returns the layer that the record has under a key; nil for none.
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

// OnlyLayer returns the layer of a record that has at most one; nil for none.
func (r *Request) OnlyLayer() *state.Layer {
	if r.Record == nil || len(r.Record.Layers) == 0 {
		return nil
	}
	return &r.Record.Layers[0]
}

// Same says whether a glyph of this kind is declared just as its layer has it.
func (k *Kind) Same(old *state.Layer, g *scrolls.Glyph) bool {
	return old != nil && old.Key == g.Key && k.SameContent(old.Glyph, g)
}

// Unobserved says that the host is not looked at for a glyph: the run asks for no repairs,
// and the glyph is the one in force. It is a noop then.
func (t *Turn) Unobserved(kind *Kind, old *state.Layer, g *scrolls.Glyph) bool {
	if !t.NoObserve || !kind.Same(old, g) {
		return false
	}
	t.Noops = append(t.Noops, g.Key)
	return true
}

// Begin gives the turn an empty step. What was told before is dropped, so that a turn can be
// worked out again.
func (t *Turn) Begin() {
	t.Changes, t.Noops = nil, nil
	t.Step = &state.Step{Lineage: t.Lineage, Leaf: t.Leaf, Sort: t.Sort, Resource: t.Resource, Before: t.Record}
}

// Judge decides what a turn does for a declared glyph: install it, replace old, repair it, or
// nothing. It puts that into c, and returns false for nothing, which makes the glyph a noop.
//
// acts says whether the host is changed for the glyph. c.Reason says what is done; where
// nothing is done, Judge says so instead. drift is the reason of a repair: what somebody else
// changed.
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

// Declare adds a judged change for a declared glyph to the turn. old is the layer that the
// glyph takes the place of; nil for none.
func (t *Turn) Declare(kind *Kind, old *state.Layer, g *scrolls.Glyph, c Change, acts bool) {
	var was *scrolls.Glyph
	if old != nil {
		was = old.Glyph
	}
	t.Part(kind, g.Key, was, g, c.Op, c, acts)
}

// Undeclare adds the removal of a glyph to the turn.
func (t *Turn) Undeclare(kind *Kind, key scrolls.Key, g *scrolls.Glyph, c Change, acts bool) {
	t.Part(kind, key, g, nil, state.Remove, c, acts)
}

// Supersede takes a glyph out of force for which another one stands from now on. The plan tells
// only of the other.
func (t *Turn) Supersede(kind *Kind, key scrolls.Key, g *scrolls.Glyph, reason string) {
	t.Step.Glyphs = append(t.Step.Glyphs, state.StepGlyph{Op: state.Remove, Key: key, CID: kind.CID(g), Old: g, Leaf: t.Leaf, Reason: reason})
}

// Part adds one glyph's part to the turn, for people and for the journal.
func (t *Turn) Part(kind *Kind, key scrolls.Key, old, next *scrolls.Glyph, op state.Op, c Change, changed bool) {
	g := cmp.Or(next, old)
	c.Key, c.Kind, c.Op = key, g.Kind, op
	c.keepCause()
	t.Changes = append(t.Changes, c)
	leaf := t.Leaf
	if t.Shares && next != nil && next.Leaf != "" {
		leaf = next.Leaf // a key of several leaves stands in the first
	}
	t.Step.Glyphs = append(t.Step.Glyphs, state.StepGlyph{
		Op: op, Key: key, CID: t.cid(kind, g), Old: old, New: next, Leaf: leaf, Changed: changed, Reason: c.Reason,
	})
}

// cid is a glyph's content id. The plan has worked it out, most likely for the same part of the turn.
func (t *Turn) cid(kind *Kind, g *scrolls.Glyph) scrolls.ContentID {
	if at := len(t.Step.Glyphs); t.Planned != nil && t.Planned.Step != nil && at < len(t.Planned.Step.Glyphs) {
		if was := t.Planned.Step.Glyphs[at]; was.New == g || was.New == nil && was.Old == g {
			return was.CID
		}
	}
	return kind.CID(g)
}

// NewRecord makes the record that the journal has after the step. found is what was there
// before golem, and counts only where there is no record yet. after is what golem leaves.
func (t *Turn) NewRecord(found, after any, layers ...state.Layer) *state.Record {
	rec := &state.Record{Sort: t.Sort, Resource: t.Resource, After: host.Encode(after), Layers: layers}
	if t.Record != nil {
		rec.Found = t.Record.Found
	} else {
		rec.Found = host.Encode(found)
	}
	return rec
}

// NewLayer is a declared glyph as the record has it. changed says whether golem changed the host
// for it, now or before.
func (t *Turn) NewLayer(g *scrolls.Glyph, changed bool) state.Layer {
	return state.Layer{Key: g.Key, Lineage: t.Lineage, Glyph: g, Changed: changed}
}
