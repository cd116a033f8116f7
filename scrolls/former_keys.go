package scrolls

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// The key of a command in a module includes the path of the module's scroll block, so it changes when a block is
// renamed or the command gets global = true. This file computes the possible old keys (Glyph.FormerKeys). The plan
// picks the one that is in the journal.

// A rename is the moved_from of one scroll block.
type rename struct {
	from string // the former path
	at   hcl.Range
}

// formerPaths maps the path of a scroll to the paths that it may have had earlier.
type formerPaths map[string][]string

// including returns path, followed by its former paths.
func (f formerPaths) including(path string) []string { return append([]string{path}, f[path]...) }

// readFormerPaths records the paths that the scroll at path may have had, according to its own moved_from and those of
// the enclosing blocks.
func (t *treeReader) readFormerPaths(block *hclsyntax.Block, path string) {
	parent := t.parents[path]
	instanceKey := strings.TrimPrefix(path, joinPath(parent, block.Labels[0])) // like ["a"]; "" without for_each
	var former []string
	for _, dir := range t.glyphs.formerPaths[parent] {
		former = append(former, joinPath(dir, block.Labels[0]+instanceKey))
	}
	attr := t.exprs.callArgument(block, path, "moved_from")
	if label := t.formerLabel(attr); label != "" {
		if from := joinPath(parent, label); from != path { // a block that moves into another one may keep its label
			t.renames = append(t.renames, rename{from, attr.Expr.Range()})
		}
		for at := path; at != t.exprs.module.path; at = t.parents[at] { // the old label may be under any enclosing scroll
			for _, dir := range t.glyphs.formerPaths.including(t.parents[at]) {
				former = append(former, joinPath(dir, label+instanceKey), joinPath(dir, label))
			}
		}
	}
	if former = slices.Compact(former); len(former) > 0 && t.budget.countDeclared(len(former), block.DefRange()) {
		t.glyphs.formerPaths[path] = former
	}
}

// formerLabel evaluates the moved_from of a scroll block; "" for none. attr may be nil.
func (t *treeReader) formerLabel(attr *hclsyntax.Attribute) string {
	if attr == nil {
		return ""
	}
	value, ok := t.exprs.evalPublicArgument(attr)
	if !ok || (!value.IsKnown() && t.opts.Read == nil) {
		return ""
	}
	if value.Type() != cty.String || !value.IsKnown() || value.AsString() == "" {
		t.log.fail("Not a label", `moved_from is the label that this block had before, like "app".`, attr.Expr.Range())
		return ""
	}
	return value.AsString()
}

// checkRenames refuses a moved_from that names a scroll which is still declared.
func (t *treeReader) checkRenames() {
	for _, r := range slices.Compact(t.renames) {
		if _, declared := t.parents[r.from]; declared {
			t.log.fail("Scroll is still declared", fmt.Sprintf("moved_from names the former label of a block, but there is a scroll %q. "+
				"Apply the new label first, then remove moved_from, and use the old label again.", r.from), r.at)
		}
	}
}

// setFormerKeys lists the keys that g, a glyph with Kind.Local in a module, may have had before a rename. name is g's
// name without the module's path.
func (r *glyphReader) setFormerKeys(g *Glyph, name string) {
	paths, names := r.formerPaths[r.exprs.module.path], []string{name}
	if isGlobal(g) {
		paths = r.formerPaths.including(r.exprs.module.path)
		if g.MovedFrom != "" { // moved_from lacks the module's path, which the module's author cannot know
			names = append(names, g.MovedFrom.Parts()[0])
		}
	}
	for _, path := range paths {
		for _, name := range names {
			g.FormerKeys = append(g.FormerKeys, MakeKey(g.Kind, joinPath(path, name)))
		}
	}
	if g.MovedFrom != "" && len(g.FormerKeys) > 0 {
		g.FormerKeys, g.MovedFrom = append(g.FormerKeys, g.MovedFrom), ""
	}
}
