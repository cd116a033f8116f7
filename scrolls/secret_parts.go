package scrolls

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// maxSecretPart bounds a value that is looked for on its own. A longer text is a document, which is hidden by its lines.
const maxSecretPart = 4096

// asPart trims a text, and returns "" for a document or for binary data.
func asPart(text string) string {
	if text = strings.TrimSpace(text); len(text) > maxSecretPart || strings.Contains(text, "\n") || !utf8.ValidString(text) {
		return ""
	}
	return text
}

// learnSecrets notes the sensitive values that an expression's result was made from. A mark covers a whole text, but a
// program may print only the password in it.
func (l *loader) learnSecrets(expr hcl.Expression, ctx *hcl.EvalContext, result cty.Value) {
	node, ok := expr.(hclsyntax.Node)
	if !ok || !result.ContainsMarked() {
		return
	}
	l.learnMarked(result, false)
	learn := func(part hcl.Expression) {
		if value, diags := part.Value(ctx); !diags.HasErrors() { // a part within a loop has no value out here
			l.learnMarked(value, false)
		}
	}
	_ = hclsyntax.VisitAll(node, func(n hclsyntax.Node) hcl.Diagnostics {
		switch n := n.(type) {
		case *hclsyntax.ScopeTraversalExpr:
			// A large map that each instance of a block indexes is walked once.
			if at := (reading{l.in, n}); !l.learned[at] {
				l.learned[at] = n.Traversal.RootName() != "each"
				learn(n)
			}
		case *hclsyntax.TemplateExpr:
			for _, part := range n.Parts {
				learn(part)
			}
		case *hclsyntax.FunctionCallExpr:
			if n.Name == "sensitive" {
				learn(n)
			}
		}
		return nil
	})
}

// A reading is one reference in one instance of a module.
type reading struct {
	in   *scope
	expr hcl.Expression
}

// learnMarked notes the sensitive texts and numbers in a value. marked says that a collection around it is sensitive.
func (l *loader) learnMarked(value cty.Value, marked bool) {
	marked = marked || value.IsMarked()
	switch value, _ = value.Unmark(); {
	case !value.IsKnown() || value.IsNull():
	case value.CanIterateElements():
		for _, element := range value.AsValueSlice() {
			l.learnMarked(element, marked)
		}
	case marked && value.Type() == cty.String:
		l.secrets.Add(asPart(value.AsString()))
	case marked && value.Type() == cty.Number && spellable(value):
		l.secrets.Add(number(value.AsBigFloat()).String())
	}
}

// secretParts returns the sensitive values that occur in a glyph's sensitive arguments, sorted.
func (l *loader) secretParts(g *Glyph) []string {
	var parts []string
	for _, text := range g.SecretTexts() {
		for _, at := range l.secrets.Find(text) {
			if part := text[at.From:at.To]; len(part) >= minPIN || Word(text, part) >= 0 {
				parts = append(parts, part)
			}
		}
	}
	slices.Sort(parts)
	return slices.Compact(parts)
}

// secretValues returns SecretParts. A glyph that an older golem stored has none: its simple arguments stand in.
func (g *Glyph) secretValues() []string {
	if len(g.SecretParts) > 0 {
		return g.SecretParts
	}
	var all []string
	for _, attr := range g.Secret {
		switch v := g.Attrs[attr].(type) {
		case string:
			all = append(all, asPart(v))
		case json.Number:
			all = append(all, v.String())
		}
	}
	return all
}

// HasSecret reports whether a text contains one of the glyph's sensitive values.
func (g *Glyph) HasSecret(text string) bool {
	return slices.ContainsFunc(g.secretValues(), func(value string) bool { return strings.Contains(text, value) })
}
