package scrolls

import (
	"cmp"
	"slices"

	"golem/internal/phrases"
)

// Several scrolls on a host may declare the same key (docs/design/shared-keys.md). A merged glyph is always written from the view of one
// scroll: its shares have no Scroll, and those of the other scrolls have one.

// SharingRule returns the sentence that names the kinds whose keys several scrolls may declare.
func SharingRule(kinds []Kind) string {
	var names []string
	for _, kind := range kinds {
		if kind.SharedByScrolls {
			names = append(names, kind.Name)
		}
	}
	return "Scrolls can share only " + phrases.AndList(slices.Sorted(slices.Values(names))) + "."
}

// IsOwn reports whether a leaf of the glyph's own scroll still declares the share.
func (share Share) IsOwn() bool { return !share.Gone && share.Scroll == 0 }

// IsForeign reports whether a leaf of another scroll still declares the share.
func (share Share) IsForeign() bool { return !share.Gone && share.Scroll != 0 }

// rank orders the shares of a glyph: own, foreign, and then gone.
func (share Share) rank() int {
	switch {
	case share.Gone:
		return 2
	case share.IsForeign():
		return 1
	}
	return 0
}

// Compare orders two shares by their rank.
func (share Share) Compare(other Share) int { return share.rank() - other.rank() }

// HasOwnShare reports whether the glyph's own scroll declares it. g may be nil.
func (g *Glyph) HasOwnShare() bool {
	return g != nil && (g.Shares == nil || slices.ContainsFunc(g.Shares, Share.IsOwn))
}

// HasForeignShare reports whether another scroll declares the glyph. g may be nil.
func (g *Glyph) HasForeignShare() bool {
	return g != nil && slices.ContainsFunc(g.Shares, Share.IsForeign)
}

// SeenBy converts a stored glyph from the view of one scroll to that of another, and sets its Leaf. The scrolls are
// given by their ids in the journal; to is 0 for a scroll that has none yet. leaf is g's leaf.
func (g *Glyph) SeenBy(from, to int64, leaf string) *Glyph {
	shares := slices.Clone(g.SharesIn(leaf))
	for i := range shares {
		shares[i].Scroll = cmp.Or(shares[i].Scroll, from)
		if shares[i].Scroll == to {
			shares[i].Scroll = 0
		}
	}
	slices.SortStableFunc(shares, Share.Compare)
	first, seen := shares[0], g.AsStored()
	seen.Shares, seen.Uses = shares, nil
	if first.IsOwn() {
		seen.Uses = first.Glyph.Uses
		if len(shares) == 1 {
			seen = first.Glyph.AsStored()
		}
	}
	seen.Leaf = first.Leaf
	return seen
}

// Contradiction reports whether two declarations of a key contradict each other, and in which attribute, if it is a
// single one.
func (s Sum) Contradiction(g, other *Glyph) (attr string, found bool) {
	attr, _, found = s.Kind.findContradiction(g, other)
	return attr, found
}
