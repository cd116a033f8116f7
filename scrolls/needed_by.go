package scrolls

import (
	"fmt"
	"slices"
	"strings"
)

// declares reports whether the leaf has a key that matches the pattern.
func (l *Leaf) declares(pattern string) bool {
	return slices.ContainsFunc(l.Glyphs, func(g *Glyph) bool { return Key(g.Key.Typed()).Matches(pattern) })
}

// leavesAboveWithKey returns the paths of the leaves above n's scroll that have a key matching n.name.
func (r *needsResolver) leavesAboveWithKey(n need) (paths []string) {
	for _, leaf := range r.leaves[:n.leavesAbove] {
		if leaf.declares(n.name) {
			paths = append(paths, leaf.Path)
		}
	}
	return paths
}

// resolveNeededBy makes each leaf with a key that matches n.name need n's scroll. That scroll and the leaves that it
// needs move above the first such leaf. All other leaves keep their order.
func (r *needsResolver) resolveNeededBy(n need) {
	own, _ := r.leavesOf(n.scroll)
	moves := r.withAllNeeds(own)
	var above, below []*Leaf
	for _, leaf := range r.leaves {
		waits := leaf.declares(n.name) && !slices.Contains(own, leaf)
		switch {
		case moves[leaf.Path] && waits && n.name != Key(n.name).Kind()+":*":
			r.log.fail("Scrolls need each other", fmt.Sprintf("%q must run before %q, which has %s. Remove %[2]q from the needs of %[4]q.",
				n.scroll, leaf.Path, n.name, strings.Split(n.scroll, "/")[0]), n.at)
			return
		case moves[leaf.Path], !waits && len(below) == 0:
			above = append(above, leaf)
		case waits:
			leaf.addNeeds(own)
			fallthrough
		default:
			below = append(below, leaf)
		}
	}
	r.leaves = slices.Concat(above, below)
}

// withAllNeeds returns the paths of some leaves, and of all leaves that they need directly or indirectly.
func (r *needsResolver) withAllNeeds(leaves []*Leaf) map[string]bool {
	paths := map[string]bool{}
	for _, leaf := range slices.Backward(r.leaves) { // a leaf needs only earlier ones
		if paths[leaf.Path] || slices.Contains(leaves, leaf) {
			paths[leaf.Path] = true
			for _, needed := range leaf.Needs {
				paths[needed] = true
			}
		}
	}
	return paths
}
