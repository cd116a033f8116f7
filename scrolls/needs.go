package scrolls

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

// A need is one entry of a needs or needed_by argument. A scroll is skipped if a scroll that it needs fails.
type need struct {
	scroll      string // path of the scroll with the argument
	leavesAbove int    // how many leaves are written above that scroll
	module      string // path of the module that contains that scroll block
	name        string // a pattern of keys, or the label of a sibling of that scroll or of an enclosing one
	at          hcl.Range
}

// A childScroll is a nested scroll block, with the paths of its instances.
type childScroll struct {
	label string
	paths []string
	// isOpen is true if the block's when or for_each is unknown. paths then has at most the leaf that stands in for all its scrolls.
	isOpen bool
}

// A scrollGraph describes how the scroll blocks nest, by path, and which others they need.
type scrollGraph struct {
	children        map[string][]childScroll
	parents         map[string]string
	needs, neededBy []need
}

// A needsResolver turns the needs between scroll blocks into needs between leaves.
type needsResolver struct {
	kinds kindIndex
	log   *problemLog
	// followsError is true if a module may have failed to load, so that the scrolls in it are unknown.
	followsError bool

	scrollGraph
	leaves []*Leaf
}

// readNeeds reads the needs or needed_by argument of a scroll block, unless that is an input of the block's module.
func (t *treeReader) readNeeds(block *hclsyntax.Block, path, argument string) (all []need) {
	attr := t.exprs.callArgument(block, path, argument)
	if attr == nil {
		return nil
	}
	value, ok := t.exprs.evalPublicArgument(attr)
	if !ok {
		return nil
	}
	list, err := convert.Convert(value, cty.List(cty.String))
	if err != nil || !list.IsWhollyKnown() {
		elements := map[string]string{"needs": `the labels of other scrolls, like ["code"]`, "needed_by": `keys, like ["service:*"]`}
		t.log.fail("Wrong type of value", fmt.Sprintf("%s is a list of %s; %s is given.", argument, elements[argument], describeValue(value)), attr.Expr.Range())
		return nil
	}
	for it := list.ElementIterator(); it.Next(); {
		_, name := it.Element()
		if name.IsNull() || name.AsString() == "" {
			t.log.fail("Label is empty", "One of the labels in "+argument+" says nothing.", attr.Expr.Range())
			continue
		}
		all = append(all, need{path, len(t.leaves), t.exprs.module.path, name.AsString(), attr.Expr.Range()})
	}
	return all
}

// resolveNeeds sets Leaf.Needs from needs and needed_by, and returns the leaves in the order in which they run.
// Needing a scroll whose when is false has no effect.
func (r *needsResolver) resolveNeeds() []*Leaf {
	for _, n := range r.needs {
		paths, known := r.findNeeded(n)
		if !known && r.followsError && strings.Contains(n.name, "/") {
			continue
		}
		if !known {
			var labels []string
			for _, p := range r.children[r.parents[n.scroll]] {
				labels = append(labels, p.label)
			}
			r.log.fail("Unknown scroll", fmt.Sprintf("There is no scroll %q beside this one, nor beside a scroll around it.%s", n.name, didYouMean(n.name, labels)), n.at)
			continue
		}
		if why := r.addLeafNeeds(n, paths); why != "" {
			r.log.fail("Invalid dependency in needs", why, n.at)
		}
	}
	for _, n := range r.neededBy {
		if !r.kinds.isKey(n.name) {
			r.log.fail("Not a key", fmt.Sprintf(`needed_by lists keys or their patterns, like "service:*"; %q is given.`, n.name), n.at)
		}
		r.resolveNeededBy(n)
	}
	return r.leaves
}

// addLeafNeeds makes every leaf under n.scroll depend on every leaf under the given paths. It returns an error message
// if a needed leaf does not come earlier in the source, and otherwise "".
func (r *needsResolver) addLeafNeeds(n need, to []string) string {
	own, _ := r.leavesOf(n.scroll)
	others, last := r.leavesOf(to...)
	for _, leaf := range own {
		switch {
		case slices.Contains(others, leaf):
			return fmt.Sprintf("%q is this scroll itself, or one around it.", n.name)
		case len(others) > 0 && slices.Index(r.leaves, leaf) < last:
			return fmt.Sprintf("golem applies scrolls in the order written, so a scroll can only need one above it. Move %q above this one.", n.name)
		}
		leaf.addNeeds(others)
	}
	return ""
}

func (l *Leaf) addNeeds(others []*Leaf) {
	for _, other := range others {
		if !slices.Contains(l.Needs, other.Path) {
			l.Needs = append(l.Needs, other.Path)
		}
	}
}

// leavesOf returns the leaves of some scrolls, and the position of the last one among all leaves.
func (r *needsResolver) leavesOf(scrolls ...string) (leaves []*Leaf, last int) {
	for i, leaf := range r.leaves {
		if slices.ContainsFunc(scrolls, func(scroll string) bool { return leaf.Path == scroll || strings.HasPrefix(leaf.Path, scroll+"/") }) {
			leaves, last = append(leaves, leaf), i
		}
	}
	return leaves, last
}

// findNeeded returns the paths of the scrolls that n names. It searches the siblings of n's scroll, then those of each
// enclosing scroll within the module. If no label matches, the name may be a pattern of keys.
func (r *needsResolver) findNeeded(n need) (paths []string, known bool) {
	for at := n.scroll; at != n.module; {
		at = r.parents[at]
		if paths, known := r.findDescendant(at, n.name); known {
			return paths, true
		}
	}
	return r.leavesAboveWithKey(n), r.kinds.isKey(n.name)
}

// findDescendant finds a scroll by its path relative to at. A label without a key matches all instances.
func (r *needsResolver) findDescendant(at, name string) (paths []string, known bool) {
	for _, p := range r.children[at] {
		rest, further := strings.CutPrefix(name, p.label+"/")
		isInside := further || strings.HasPrefix(name, p.label+"[")
		if name == p.label || (p.isOpen && isInside) {
			return p.paths, true
		}
		for _, path := range p.paths {
			own := strings.TrimPrefix(strings.TrimPrefix(path, at), "/")
			if name == own {
				return []string{path}, true
			}
			if tail, ok := strings.CutPrefix(name, own+"/"); ok && own != p.label {
				return r.findDescendant(path, tail)
			}
			if further {
				more, found := r.findDescendant(path, rest)
				paths, known = append(paths, more...), known || found
			}
		}
		if further && (known || len(p.paths) == 0) {
			return paths, true
		}
	}
	return nil, false
}
