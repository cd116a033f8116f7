package scrolls

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// qualifyKeyReferences adds the module's path to keys in g's attributes that refer to the module's own Local glyphs,
// such as commands. The module's author cannot know that path.
func (r *glyphReader) qualifyKeyReferences(g *Glyph, kind *kindInfo) {
	if r.exprs.module.path == "" {
		return
	}
	for _, attr := range kind.Attrs {
		if !attr.Keys {
			continue
		}
		keys, _ := g.Attrs[attr.Name].([]any)
		for i, key := range keys {
			text, _ := key.(string)
			name, label, _ := strings.Cut(text, ":")
			if named := r.kinds[name]; named != nil && named.Local && r.hasBlock(r.exprs.module.body, named, label) {
				keys[i] = string(MakeKey(name, r.exprs.module.path+"/"+label))
			}
		}
	}
}

// hasBlock reports whether body declares, at any depth, a non-global glyph of the kind that is named by label.
func (r *glyphReader) hasBlock(body *hclsyntax.Body, kind *kindInfo, label string) bool {
	return slices.ContainsFunc(body.Blocks, func(b *hclsyntax.Block) bool {
		if b.Type == "scroll" {
			return r.hasBlock(b.Body, kind, label)
		}
		isNamed := b.Type == kind.Name && slices.Equal(b.Labels, []string{label}) && b.Body.Attributes[kind.LabelAttr] == nil
		if global := b.Body.Attributes["global"]; isNamed && global != nil {
			value, _ := global.Expr.Value(r.exprs.ctx) // errors are reported when the block is evaluated
			return !value.RawEquals(cty.True)
		}
		return isNamed
	})
}

// isGlobal reports whether g has global = true, which keeps the module's path out of its name (see Kind.Local).
func isGlobal(g *Glyph) bool { return g.Attrs["global"] == true }
