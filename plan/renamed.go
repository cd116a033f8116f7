package plan

import (
	"slices"

	"golem/scrolls"
	"golem/state"
)

// followRenames returns s with MovedFrom set on the glyphs of renamed blocks. For each glyph, it picks the first key in
// FormerKeys that is still managed but no longer declared. It does not modify s.
func followRenames(s *scrolls.Scroll, lineage string, snap *state.Snapshot) *scrolls.Scroll {
	hasFormerKeys := func(leaf *scrolls.Leaf) bool {
		return slices.ContainsFunc(leaf.Glyphs, func(g *scrolls.Glyph) bool { return len(g.FormerKeys) > 0 })
	}
	if !slices.ContainsFunc(s.Leaves, hasFormerKeys) {
		return s
	}
	free := undeclaredKeys(s, lineage, snap)
	return withMoves(s, func(g *scrolls.Glyph) scrolls.Key {
		at := slices.IndexFunc(g.FormerKeys, func(key scrolls.Key) bool { return free[key] })
		if at < 0 {
			return ""
		}
		delete(free, g.FormerKeys[at])
		return g.FormerKeys[at]
	})
}

// withMoves returns a copy of s in which each glyph for which formerKey returns a key has that key as MovedFrom.
func withMoves(s *scrolls.Scroll, formerKey func(*scrolls.Glyph) scrolls.Key) *scrolls.Scroll {
	return withGlyphs(s, func(g *scrolls.Glyph) *scrolls.Glyph {
		key := formerKey(g)
		if key == "" {
			return g
		}
		moved := *g
		moved.MovedFrom, moved.FormerKeys = key, nil
		return &moved
	})
}

// withGlyphs returns a copy of s in which replace has given each glyph.
func withGlyphs(s *scrolls.Scroll, replace func(*scrolls.Glyph) *scrolls.Glyph) *scrolls.Scroll {
	renamed := *s
	renamed.Leaves = slices.Clone(s.Leaves)
	for i, leaf := range s.Leaves {
		own := *leaf
		own.Glyphs, renamed.Leaves[i] = slices.Clone(leaf.Glyphs), &own
		for j, g := range leaf.Glyphs {
			own.Glyphs[j] = replace(g)
		}
	}
	return &renamed
}

// undeclaredKeys returns the lineage's managed keys that the scroll neither declares nor names in moved_from.
func undeclaredKeys(s *scrolls.Scroll, lineage string, snap *state.Snapshot) map[scrolls.Key]bool {
	keys := map[scrolls.Key]bool{}
	for _, a := range snap.Applied {
		if a.Lineage == lineage {
			keys[a.Key] = true
		}
	}
	if snap.Dead != nil && snap.Dead.Run.Lineage == lineage { // recovery restores the keys that the interrupted run renamed
		for _, step := range snap.Dead.Steps {
			for _, part := range step.Glyphs {
				keys[part.Key] = keys[part.Key] || part.Op == state.Remove
			}
		}
	}
	for _, g := range s.Glyphs() {
		delete(keys, g.Key)
		delete(keys, g.MovedFrom)
	}
	return keys
}
