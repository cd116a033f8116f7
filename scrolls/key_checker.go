package scrolls

import (
	"cmp"
	"fmt"
	"slices"
)

// A keyChecker compares the glyphs of all leaves by their keys, once the whole tree is read.
type keyChecker struct {
	kinds kindIndex
	log   *problemLog

	leaves []*Leaf
}

// checkKeys rejects duplicate keys in a leaf, conflicts between leaves, and two glyphs that both declare the whole
// object at one path. Identical glyphs in one leaf are merged.
func (c *keyChecker) checkKeys() {
	count := 0
	for _, leaf := range c.leaves {
		count += len(leaf.Glyphs)
	}
	byKey, bases := make(map[Key]*Glyph, count), make(map[string]*Glyph, count) // byKey has each key's latest glyph
	var sharedKeys []Key
	shared := map[Key][]*Glyph{}
	for _, leaf := range c.leaves {
		leaf.Glyphs = slices.DeleteFunc(leaf.Glyphs, func(g *Glyph) bool {
			other := byKey[g.Key]
			if other != nil && other.Leaf == g.Leaf {
				return c.mergeDuplicate(g, other)
			}
			byKey[g.Key] = g
			switch {
			case other == nil:
				c.checkPathConflict(g, bases)
			case shared[g.Key] == nil:
				sharedKeys, shared[g.Key] = append(sharedKeys, g.Key), []*Glyph{other, g}
			default:
				shared[g.Key] = append(shared[g.Key], g)
			}
			return false
		})
	}
	reported := map[[2]Place]bool{}
	for _, key := range sharedKeys {
		c.checkShares(shared[key], reported)
		c.shareImpliedGlyphs(shared[key], byKey)
	}
	c.checkMoveCycles(byKey)
}

// mergeDuplicate merges g into other, an earlier glyph with the same leaf and key, and returns true. If they differ, it
// records an error.
func (c *keyChecker) mergeDuplicate(g, other *Glyph) bool {
	switch {
	case CID(c.kinds[g.Kind].Kind, g) == CID(c.kinds[other.Kind].Kind, other):
		other.mergeSecrets(g)
		other.Protect, other.OnUndeclare = other.Protect || g.Protect, cmp.Or(other.OnUndeclare, g.OnUndeclare)
		other.MovedFrom = cmp.Or(other.MovedFrom, g.MovedFrom)
		return true
	case g.At == other.At:
		c.log.fail("Duplicate glyph", fmt.Sprintf("for_each makes %s for the keys %q and %q. Let what names it hold each.key.", g.Key, other.Each, g.Each), g.At)
	case c.kinds[g.Kind].Divided && g.Label == other.Label && g.Attrs[c.kinds[g.Kind].LabelAttr] == g.Label:
		c.log.failConflict(g.At, other.At, "Duplicate glyph", fmt.Sprintf("%s is declared twice, with different contents. To have both, give each its own %s = \"…\".",
			g.Key, c.kinds[g.Kind].LabelAttr))
	default:
		c.log.failConflict(g.At, other.At, "Duplicate glyph", fmt.Sprintf("%s is declared twice, with different contents. Remove one of the two.", g.Key))
	}
	return false
}

func (c *keyChecker) checkPathConflict(g *Glyph, bases map[string]*Glyph) {
	kind := c.kinds[g.Kind]
	if kind.Surface == nil {
		return
	}
	path, base := kind.Surface(g.Attrs)
	if !base {
		return
	}
	if other := bases[path]; other != nil {
		c.log.failConflict(g.At, other.At, "Two glyphs for one path",
			fmt.Sprintf("A %s and a %s both say what %q is. Remove one of the two.", other.Kind, g.Kind, path))
		return
	}
	bases[path] = g
}

// checkMoveCycles rejects glyphs whose moved_from arguments form a cycle.
func (c *keyChecker) checkMoveCycles(byKey map[Key]*Glyph) {
	reported := map[*Glyph]bool{}
	for _, g := range glyphsOf(c.leaves) {
		seen := map[*Glyph]bool{}
		for at := g; at != nil && !reported[at] && at.MovedFrom != "" && at.MovedFrom != at.Key; at = byKey[at.MovedFrom] {
			if !seen[at] {
				seen[at] = true
				continue
			}
			other := byKey[at.MovedFrom]
			for round := at; !reported[round]; round = byKey[round.MovedFrom] {
				reported[round] = true
			}
			detail := fmt.Sprintf("%s has moved_from %s, and that leads back to the first. Remove one moved_from, or apply the scroll with a third "+
				"label in between.", at.Key, other.Key)
			if at.At == other.At {
				c.log.fail("Cycle in moved_from", detail, at.At)
			} else {
				c.log.failConflict(at.At, other.At, "Cycle in moved_from", detail)
			}
			break
		}
	}
}
