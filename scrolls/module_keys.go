package scrolls

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// ownKeys completes the keys by which a glyph in a module names that module's own commands. Their keys begin with the module's
// path, which the module cannot know.
func (l *loader) ownKeys(g *Glyph, kind *kindInfo) {
	if l.in.path == "" {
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
			if named := l.kinds[name]; named != nil && named.Local && l.hasBlock(l.in.body, named, label) {
				keys[i] = string(MakeKey(name, l.in.path+"/"+label))
			}
		}
	}
}

// hasBlock reports whether a body, or a scroll block in it, has a glyph of a kind that is named by this label, and not global.
func (l *loader) hasBlock(body *hclsyntax.Body, kind *kindInfo, label string) bool {
	return slices.ContainsFunc(body.Blocks, func(b *hclsyntax.Block) bool {
		if b.Type == "scroll" {
			return l.hasBlock(b.Body, kind, label)
		}
		isNamed := b.Type == kind.Name && slices.Equal(b.Labels, []string{label}) && b.Body.Attributes[kind.LabelAttr] == nil
		if global := b.Body.Attributes["global"]; isNamed && global != nil {
			value, _ := global.Expr.Value(l.ctx) // the block reports its own mistakes
			return !value.RawEquals(cty.True)
		}
		return isNamed
	})
}

// isGlobal reports whether a glyph of a Local kind has a name that holds for the whole host, without its module's path.
func isGlobal(g *Glyph) bool { return g.Attrs["global"] == true }
