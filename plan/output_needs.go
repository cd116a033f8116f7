package plan

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// needsByLeaf maps each leaf to the leaves that it depends on in this run. These include its declared needs. If a
// module's output causes a change in the leaf, they also include that module's required, earlier leaves.
func (p Part) needsByLeaf() map[string][]string {
	needs, above := map[string][]string{}, map[string][]*scrolls.Leaf{}
	for i, leaf := range p.Scroll.Leaves {
		needs[leaf.Path], above[leaf.Path] = slices.Clone(leaf.Needs), p.Scroll.Leaves[:i]
	}
	for leaf, modules := range p.changingModules() {
		candidates, isDeclared := above[leaf]
		if !isDeclared { // listLeaves puts a removed leaf after the leaves that it needs
			candidates = p.Scroll.Leaves
		}
		for _, module := range slices.Compact(slices.Sorted(slices.Values(modules))) {
			for _, other := range candidates {
				if p.isRequiredLeaf(other, module) && !slices.Contains(needs[leaf], other.Path) {
					needs[leaf] = append(needs[leaf], other.Path)
				}
			}
		}
	}
	return needs
}

// isRequiredLeaf reports whether leaf is in module and must succeed before the module's outputs are used. A leaf with
// on_exhaust = "keep" is optional, like one that requests a certificate and has a self-signed fallback. If the whole
// module has that policy, all its leaves are required.
func (p Part) isRequiredLeaf(leaf *scrolls.Leaf, module string) bool {
	if !strings.HasPrefix(leaf.Path+"/", module+"/") {
		return false
	}
	return leaf.Policy.OnExhaust != "keep" || scrolls.PolicyAt(p.Scroll.Policies, module).OnExhaust == "keep"
}

// changingModules maps each leaf to the modules whose outputs add, change or remove one of the leaf's glyphs.
func (p Part) changingModules() map[string][]string {
	hasUses := slices.ContainsFunc(p.Scroll.Glyphs(), func(g *scrolls.Glyph) bool { return len(g.Uses) > 0 })
	if !hasUses && !slices.ContainsFunc(p.Applied, func(a state.Applied) bool { return len(a.Glyph.Uses) > 0 }) {
		return nil
	}
	modules := map[string][]string{}
	applied, declared := map[scrolls.Key]*scrolls.Glyph{}, map[scrolls.Key]bool{}
	for _, a := range p.Applied {
		if a.Lineage == p.Lineage {
			applied[a.Key] = a.Glyph
		}
	}
	current := map[scrolls.OutputUse]bool{}
	for _, g := range p.Scroll.Glyphs() {
		declared[g.Key], declared[g.MovedFrom] = true, true
		for _, use := range g.Uses {
			current[use] = true
			if isChangedBy(use, cmp.Or(applied[g.Key], applied[g.MovedFrom]), g) {
				modules[g.Leaf] = append(modules[g.Leaf], use.Module)
			}
		}
	}
	for _, a := range p.Applied {
		if a.Lineage != p.Lineage || declared[a.Key] {
			continue
		}
		for _, use := range a.Glyph.Uses {
			if use.Attr == "" && !current[use] {
				modules[a.Leaf] = append(modules[a.Leaf], use.Module)
			}
		}
	}
	return modules
}

// isChangedBy reports whether a module's output may be why g differs from its applied version, old (nil if g is new).
func isChangedBy(use scrolls.OutputUse, old, g *scrolls.Glyph) bool {
	if old == nil {
		return true
	}
	if i := slices.IndexFunc(old.Shares, func(s scrolls.Share) bool { return s.Leaf == g.Leaf && s.IsOwn() }); i >= 0 {
		old = old.Shares[i].Glyph
	}
	isSameOutput := use.Hash != "" && slices.Contains(old.Uses, use)
	return !isSameOutput && !reflect.DeepEqual(old.Attrs[use.Attr], g.Attrs[use.Attr]) && port.CID(old) != port.CID(g)
}
