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
//
// A mark also spreads to public values: merge marks a whole map for one marked argument, and a condition marks its result.
// So a value that went into the expression unmarked is no secret, unless the scroll declares it as one.
func (l *loader) learnSecrets(expr hcl.Expression, ctx *hcl.EvalContext, result cty.Value) {
	node, ok := expr.(hclsyntax.Node)
	if !ok || !result.ContainsMarked() {
		return
	}
	values := []cty.Value{result}
	evaluate := func(part hcl.Expression) (cty.Value, bool) {
		value, diags := part.Value(ctx)
		if diags.HasErrors() { // a part within a loop has no value out here
			return cty.NilVal, false
		}
		values = append(values, value)
		return value, true
	}
	_ = hclsyntax.VisitAll(node, func(n hclsyntax.Node) hcl.Diagnostics {
		switch n := n.(type) {
		case *hclsyntax.ScopeTraversalExpr:
			// A large map that each instance of a block indexes is walked once.
			if at := (reading{l.in, n}); !l.learned[at] {
				l.learned[at] = n.Traversal.RootName() != "each"
				evaluate(n)
			}
		case *hclsyntax.LiteralValueExpr:
			values = append(values, n.Val)
		case *hclsyntax.TemplateExpr:
			if n != node {
				evaluate(n)
			}
			for _, part := range n.Parts {
				evaluate(part)
			}
		case *hclsyntax.FunctionCallExpr:
			if n.Name == "sensitive" {
				value, ok := evaluate(n)
				if !ok {
					value = result
				}
				l.declareSecret(value)
			} else if result.CanIterateElements() {
				for _, arg := range n.Args {
					if _, reference := arg.(*hclsyntax.ScopeTraversalExpr); !reference {
						evaluate(arg)
					}
				}
			}
		}
		return nil
	})
	l.sortValues(values)
}

// A reading is one reference in one instance of a module.
type reading struct {
	in   *scope
	expr hcl.Expression
}

// sortValues notes the unmarked texts in some values as public, and the other marked ones as secrets.
func (l *loader) sortValues(values []cty.Value) {
	var marked []string
	for _, value := range values {
		eachPart(value, false, func(text string, isMarked bool) {
			if isMarked {
				marked = append(marked, text)
			} else if _, known := l.public[text]; !known {
				l.public[text] = true
			}
		})
	}
	for _, text := range marked {
		if !l.public[text] {
			l.secrets.Add(text)
		}
	}
}

// declareSecret notes that the scroll itself calls the marked texts in a value sensitive. They stay so, even if a public
// text is equal to one of them. It returns the value.
func (l *loader) declareSecret(value cty.Value) cty.Value {
	eachPart(value, false, func(text string, marked bool) {
		if marked {
			l.public[text] = false
		}
	})
	return value
}

// eachPart calls do for the texts and numbers in a value. marked says that a collection around it is sensitive.
func eachPart(value cty.Value, marked bool, do func(text string, marked bool)) {
	marked = marked || value.IsMarked()
	switch value, _ = value.Unmark(); {
	case !value.IsKnown() || value.IsNull():
	case value.CanIterateElements():
		for _, element := range value.AsValueSlice() {
			eachPart(element, marked, do)
		}
	case value.Type() == cty.String:
		do(asPart(value.AsString()), marked)
	case value.Type() == cty.Number && spellable(value):
		do(number(value.AsBigFloat()).String(), marked)
	}
}

// An origin is the mark on a generated secret. It follows the value through functions like sha256, after which no search
// finds it.
type origin struct{ datum *Datum }

// noteOrigins adds the generated secrets that an argument was made from to the glyph's SecretParts.
func (g *Glyph) noteOrigins(marks cty.ValueMarks) {
	for mark := range marks {
		if from, ok := mark.(origin); ok {
			for name, value := range from.datum.Values {
				if name != StandIn && name != PublicKey {
					g.SecretParts = append(g.SecretParts, value)
				}
			}
		}
	}
}

// secretParts returns the glyph's origins and the sensitive values that occur in its sensitive arguments, sorted.
func (l *loader) secretParts(g *Glyph) []string {
	parts := g.SecretParts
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
