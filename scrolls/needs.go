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

// A need says that a scroll is left as it is where another one fails.
type need struct {
	of   string // the path of the scroll that has it
	top  string // the path of the module that this one is written in
	name string // the other one, as seen from beside the first or from a scroll around it
	at   hcl.Range
}

// A place is what stands in a scroll: a scroll block, by its label, with the paths of its instances.
type place struct {
	label string
	paths []string
}

// readNeeds reads what a scroll block needs. Where its module has an input of that name, it is that.
func (l *loader) readNeeds(block *hclsyntax.Block, path string) {
	attr := l.callArgument(block, path, "needs")
	if attr == nil {
		return
	}
	value, ok := l.shownValue(attr)
	if !ok {
		return
	}
	list, err := convert.Convert(value, cty.List(cty.String))
	if err != nil || !list.IsWhollyKnown() {
		l.fail("Wrong type of value", fmt.Sprintf(`needs is a list of the labels of other scrolls, like ["code"]; %s is given.`, whatIs(value)), attr.Expr.Range())
		return
	}
	for it := list.ElementIterator(); it.Next(); {
		_, name := it.Element()
		if name.IsNull() || name.AsString() == "" {
			l.fail("Label is empty", "One of the labels in needs says nothing.", attr.Expr.Range())
			continue
		}
		l.needs = append(l.needs, need{path, l.in.path, name.AsString(), attr.Expr.Range()})
	}
}

// connect tells every leaf which leaves it needs. A scroll that is written but not declared now, since its when is
// false, has none.
func (l *loader) connect() {
	for _, n := range l.needs {
		paths, known := l.needed(n)
		if !known {
			var labels []string
			for _, p := range l.places[l.around[n.of]] {
				labels = append(labels, p.label)
			}
			l.fail("Unknown scroll", fmt.Sprintf("There is no scroll %q beside this one, nor beside a scroll around it.%s", n.name, didYouMean(n.name, labels)), n.at)
			continue
		}
		if why := l.lead(n, paths); why != "" {
			l.fail("Scroll cannot be needed here", why, n.at)
		}
	}
}

// lead makes the leaves of a scroll need those of others, which have to stand above it. Else it says why that cannot be.
func (l *loader) lead(n need, to []string) string {
	of := func(scrolls ...string) (leaves []*Leaf, last int) {
		for i, leaf := range l.s.Leaves {
			if slices.ContainsFunc(scrolls, func(scroll string) bool { return leaf.Path == scroll || strings.HasPrefix(leaf.Path, scroll+"/") }) {
				leaves, last = append(leaves, leaf), i
			}
		}
		return leaves, last
	}
	own, _ := of(n.of)
	others, last := of(to...)
	for _, leaf := range own {
		switch {
		case slices.Contains(others, leaf):
			return fmt.Sprintf("%q is this scroll itself, or one around it.", n.name)
		case len(others) > 0 && slices.Index(l.s.Leaves, leaf) < last:
			return fmt.Sprintf("golem applies scrolls in the order written, so a scroll can only need one above it. Move %q above this one.", n.name)
		}
		for _, other := range others {
			if !slices.Contains(leaf.Needs, other.Path) {
				leaf.Needs = append(leaf.Needs, other.Path)
			}
		}
	}
	return ""
}

// needed returns the paths of the scrolls that a need names: beside the one that has it, or else beside the nearest
// one around it, up to its module.
func (l *loader) needed(n need) (paths []string, known bool) {
	for at := n.of; at != n.top; {
		at = l.around[at]
		if paths, known := l.below(at, n.name); known {
			return paths, true
		}
	}
	return nil, false
}

// below finds a scroll in another one, by its label or the path from there. A label without a key is all instances.
func (l *loader) below(at, name string) (paths []string, known bool) {
	for _, p := range l.places[at] {
		if name == p.label {
			return p.paths, true
		}
		rest, further := strings.CutPrefix(name, p.label+"/")
		for _, path := range p.paths {
			own := strings.TrimPrefix(strings.TrimPrefix(path, at), "/")
			if name == own {
				return []string{path}, true
			}
			if tail, ok := strings.CutPrefix(name, own+"/"); ok && own != p.label {
				return l.below(path, tail)
			}
			if further {
				more, found := l.below(path, rest)
				paths, known = append(paths, more...), known || found
			}
		}
		if further && (known || len(p.paths) == 0) {
			return paths, true
		}
	}
	return nil, false
}
