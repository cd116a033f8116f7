package plan

import (
	"path"
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// This file compares the outlines of a host's scrolls with the journal (docs/design/lists.md).

// OutlineOf returns the outline of a scroll.
func OutlineOf(s *scrolls.Scroll) *scrolls.Outline {
	o := &scrolls.Outline{Name: s.Name, IsEmptied: !s.Written && len(s.Glyphs()) == 0}
	if policy, isSet := s.Policies[""]; isSet && policy.MaxRemoves >= 0 {
		o.MaxRemoves = &policy.MaxRemoves
	}
	for _, leaf := range s.Leaves {
		for _, key := range leaf.Held {
			o.Glyphs = append(o.Glyphs, scrolls.OutlinedGlyph{Key: key, Leaf: leaf.Path})
		}
		for _, g := range leaf.Glyphs {
			o.Glyphs = append(o.Glyphs, OutlineGlyph(g, leaf.Path))
		}
	}
	return o
}

// OutlineGlyph returns the outline of one declaration.
func OutlineGlyph(g *scrolls.Glyph, leaf string) scrolls.OutlinedGlyph {
	one := scrolls.OutlinedGlyph{Key: g.Key, Leaf: leaf, CID: port.CID(g), FormerKeys: g.FormerKeys}
	if g.MovedFrom != "" {
		one.FormerKeys = append([]scrolls.Key{g.MovedFrom}, g.FormerKeys...)
	}
	for _, t := range port.TriggersOf(g) {
		one.Triggers = append(one.Triggers, scrolls.OutlinedTrigger(t))
	}
	return one
}

// A standing is one outline beside the keys that the journal has for its scroll.
type standing struct {
	*scrolls.Outline
	declared map[scrolls.Key][]*scrolls.OutlinedGlyph
	held     map[scrolls.Key]*state.Applied
	// added has the declarations whose keys the scroll does not manage yet, and dropped the keys that it no longer declares.
	added   []*scrolls.OutlinedGlyph
	dropped []*state.Applied
	edits   []scrolls.Key // the result of editedKeys; nil until then
}

func newStanding(o *scrolls.Outline, snap *state.Snapshot) *standing {
	s := &standing{Outline: o, declared: make(map[scrolls.Key][]*scrolls.OutlinedGlyph, len(o.Glyphs)), held: map[scrolls.Key]*state.Applied{}}
	var own []*state.Applied
	for i := range snap.Applied {
		if a := &snap.Applied[i]; a.Lineage == o.Name {
			s.held[a.Key], own = a, append(own, a)
		}
	}
	for i := range o.Glyphs {
		g := &o.Glyphs[i]
		if s.declared[g.Key] = append(s.declared[g.Key], g); s.held[g.Key] == nil {
			s.added = append(s.added, g)
		}
	}
	if !o.IsUnread {
		s.dropped = slices.DeleteFunc(own, func(a *state.Applied) bool { return s.declared[a.Key] != nil })
	}
	return s
}

// successorOf returns the new declaration that continues a managed glyph of any scroll, or nil.
func (s *standing) successorOf(a *state.Applied) *scrolls.OutlinedGlyph {
	if same := s.declared[a.Key]; same != nil && s.held[a.Key] == nil {
		return same[0]
	}
	at := slices.IndexFunc(s.added, func(g *scrolls.OutlinedGlyph) bool { return continues(g, a) })
	if at < 0 {
		return nil
	}
	return s.added[at]
}

// continues reports whether a declaration stands for a managed glyph with another key: it names that key in moved_from, is a
// command that has moved between modules, or is a pattern like that of several packages.
func continues(g *scrolls.OutlinedGlyph, a *state.Applied) bool {
	switch {
	case slices.Contains(g.FormerKeys, a.Key):
		return true
	case g.Key.Kind() != a.Glyph.Kind:
		return false
	case isLocal(a.Glyph):
		names := localGlyph{&scrolls.Glyph{Key: g.Key}, g.Leaf}.names()
		hasSameName := slices.ContainsFunc(localGlyph{a.Glyph, a.Leaf}.names(), func(name string) bool { return slices.Contains(names, name) })
		return hasSameName && g.CID == port.CID(a.Glyph)
	case port.TypeOf(a.Sort).Expand != nil:
		matches, err := path.Match(g.Key.Parts()[0], a.Key.Parts()[0])
		return err == nil && matches
	}
	return false
}

// removed returns the managed glyphs that the scroll's run removes.
func (s *standing) removed() []*state.Applied {
	return slices.DeleteFunc(slices.Clone(s.dropped), func(a *state.Applied) bool { return s.successorOf(a) != nil })
}

// isApplied reports whether the scroll has last applied a declaration as it is now.
func (s *standing) isApplied(g *scrolls.OutlinedGlyph) bool {
	a := s.held[g.Key]
	return a != nil && slices.ContainsFunc(a.Glyph.SharesIn(a.Leaf), func(share scrolls.Share) bool {
		return share.IsOwn() && port.CID(share.Glyph) == g.CID
	})
}

// editedKeys returns the keys that the scroll adds, changes or drops.
func (s *standing) editedKeys() []scrolls.Key {
	if s.edits != nil {
		return s.edits
	}
	s.edits = []scrolls.Key{}
	for i, g := range s.Glyphs {
		if !s.isApplied(&s.Glyphs[i]) {
			s.edits = append(s.edits, g.Key)
		}
	}
	for _, a := range s.dropped {
		s.edits = append(s.edits, a.Key)
	}
	return s.edits
}

// RemovalsElsewhere counts the glyphs of the other scrolls in a run: those that they will remove, and all that they manage. A
// scroll that was emptied on purpose removes none, as max_removes counts.
func (p *Plan) RemovalsElsewhere() (removes, managed int) {
	for _, s := range p.others {
		if s.IsInRun {
			managed += len(s.held)
		}
		if s.IsInRun && (s.IsLeaving || !s.IsEmptied) {
			removes += len(s.removed())
		}
	}
	return removes, managed
}
