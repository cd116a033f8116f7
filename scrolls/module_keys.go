package scrolls

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// qualifyKeyReferences adds the module's path to keys in g's attributes that refer to the module's own Local glyphs,
// such as commands. The module's author cannot know that path.
func (l *loader) qualifyKeyReferences(g *Glyph, kind *kindInfo) {
	if l.module.path == "" {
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
			if named := l.kinds[name]; named != nil && named.Local && l.hasBlock(l.module.body, named, label) {
				keys[i] = string(MakeKey(name, l.module.path+"/"+label))
			}
		}
	}
}

// hasBlock reports whether body declares, at any depth, a non-global glyph of the kind that is named by label.
func (l *loader) hasBlock(body *hclsyntax.Body, kind *kindInfo, label string) bool {
	return slices.ContainsFunc(body.Blocks, func(b *hclsyntax.Block) bool {
		if b.Type == "scroll" {
			return l.hasBlock(b.Body, kind, label)
		}
		isNamed := b.Type == kind.Name && slices.Equal(b.Labels, []string{label}) && b.Body.Attributes[kind.LabelAttr] == nil
		if global := b.Body.Attributes["global"]; isNamed && global != nil {
			value, _ := global.Expr.Value(l.ctx) // errors are reported when the block is evaluated
			return !value.RawEquals(cty.True)
		}
		return isNamed
	})
}

// isGlobal reports whether g has global = true, which keeps the module's path out of its name (see Kind.Local).
func isGlobal(g *Glyph) bool { return g.Attrs["global"] == true }
