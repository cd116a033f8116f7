package scrolls

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// A list in an argument with Attr.Several is short for one block per member. Only the loader sees the list (docs/design/language.md).

// asNameList returns the argument with a list as its type if it takes one and value is one, and otherwise a itself.
func (a *Attr) asNameList(value cty.Value) *Attr {
	if !a.Several || !isList(value.Type()) {
		return a
	}
	list := *a
	list.Type = cty.List(cty.String)
	return &list
}

// nameList returns the members of g's name, if that is a list.
func (k *kindInfo) nameList(g *Glyph) (names []any, ok bool) {
	names, ok = g.Attrs[k.LabelAttr].([]any)
	return names, ok && k.attrs[k.LabelAttr].Several
}

// splitByName returns a copy of g for each member of its name. If the name is no list, it returns g itself.
func (k *kindInfo) splitByName(g *Glyph, block *hclsyntax.Block) []*Glyph {
	names, ok := k.nameList(g)
	if !ok {
		return []*Glyph{g}
	}
	var written *hclsyntax.TupleConsExpr
	if attr := block.Body.Attributes[k.LabelAttr]; attr != nil {
		written, _ = attr.Expr.(*hclsyntax.TupleConsExpr)
	}
	var all []*Glyph
	for i, name := range names {
		one := *g
		one.Attrs, one.Files, one.Masked, one.SecretEntries = maps.Clone(g.Attrs), maps.Clone(g.Files), maps.Clone(g.Masked), maps.Clone(g.SecretEntries)
		one.Secret, one.Withheld, one.attrRanges = slices.Clone(g.Secret), slices.Clone(g.Withheld), slices.Clone(g.attrRanges)
		one.SecretParts, one.SecretPieces = slices.Clone(g.SecretParts), slices.Clone(g.SecretPieces)
		one.Attrs[k.LabelAttr], _ = name.(string) // null becomes the empty name, which the kind refuses
		if written != nil && len(written.Exprs) == len(names) {
			one.deleteAttrRange(k.LabelAttr)
			one.setAttrRange(k.LabelAttr, written.Exprs[i].Range())
		}
		all = append(all, &one)
	}
	return all
}

// checkNameList counts the glyphs of a list of several names, and refuses the first argument that fits only one of them.
func (r *glyphReader) checkNameList(g *Glyph, kind *kindInfo) {
	names, _ := kind.nameList(g)
	if len(names) < 2 || !r.budget.countDeclared(len(names)-1, g.At) {
		return
	}
	for _, spec := range kind.Attrs {
		if at, isWritten := g.Where(spec.Name); isWritten && spec.OfOne {
			r.log.fail("Argument is for one name", fmt.Sprintf("%q fits only one name, but the list has %d. Give that name a block of its own: %s \"NAME\" { %[1]s = … }.",
				spec.Name, len(names), kind.Name), at)
			return
		}
	}
}
