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

// maxSecretPart is the maximum length of a secret that is searched for as a whole. Longer texts are hidden line by
// line.
const maxSecretPart = 4096

// trimSecretPart trims a text for use in SecretParts. It returns "" if the text is too long, has several lines, or is
// binary.
func trimSecretPart(text string) string {
	if text = strings.TrimSpace(text); len(text) > maxSecretPart || strings.Contains(text, "\n") || !utf8.ValidString(text) {
		return ""
	}
	return text
}

// collectSecrets records the sensitive values from which an expression's result was computed. A cty mark covers a whole
// string, but a program may print only the password in it.
//
// Marks also spread to public values: merge marks a whole map for one marked argument, and a condition marks its
// result. So a value that entered the expression unmarked is not a secret, unless the scroll declares it as one.
func (l *loader) collectSecrets(expr hcl.Expression, ctx *hcl.EvalContext, result cty.Value) {
	node, ok := expr.(hclsyntax.Node)
	if !ok || !result.ContainsMarked() {
		return
	}
	values := []cty.Value{result}
	evaluate := func(part hcl.Expression) (cty.Value, bool) {
		value, diags := part.Value(ctx)
		if diags.HasErrors() { // a subexpression inside a loop cannot be evaluated outside it
			return cty.NilVal, false
		}
		values = append(values, value)
		return value, true
	}
	_ = hclsyntax.VisitAll(node, func(n hclsyntax.Node) hcl.Diagnostics {
		switch n := n.(type) {
		case *hclsyntax.ScopeTraversalExpr:
			// Scan each reference only once, except each.*: all instances of a block may index the same large map.
			if at := (scopedReference{l.module, n}); !l.scannedRefs[at] {
				l.scannedRefs[at] = n.Traversal.RootName() != "each"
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
	l.classifySecrets(values)
}

// A scopedReference is one reference in one instance of a module.
type scopedReference struct {
	scope *scope
	expr  hcl.Expression
}

// classifySecrets records the unmarked strings in values as public, and the remaining marked ones as secrets.
func (l *loader) classifySecrets(values []cty.Value) {
	var marked []string
	for _, value := range values {
		walkScalars(value, false, func(text string, isMarked bool) {
			if isMarked {
				marked = append(marked, text)
			} else if _, known := l.isPublicText[text]; !known {
				l.isPublicText[text] = true
			}
		})
	}
	for _, text := range marked {
		if !l.isPublicText[text] {
			l.secrets.Add(text)
		}
	}
}

// declareSecret records that the scroll explicitly declares the marked strings in value sensitive. They then remain
// secret even if a public string is equal. It returns value.
func (l *loader) declareSecret(value cty.Value) cty.Value {
	walkScalars(value, false, func(text string, marked bool) {
		if marked {
			l.isPublicText[text] = false
		}
	})
	return value
}

// walkScalars calls do for each string and number in value. marked means that an enclosing collection is sensitive.
func walkScalars(value cty.Value, marked bool, do func(text string, marked bool)) {
	marked = marked || value.IsMarked()
	switch value, _ = value.Unmark(); {
	case !value.IsKnown() || value.IsNull():
	case value.CanIterateElements():
		for _, element := range value.AsValueSlice() {
			walkScalars(element, marked, do)
		}
	case value.Type() == cty.String:
		do(trimSecretPart(value.AsString()), marked)
	case value.Type() == cty.Number && numbersInRange(value):
		do(formatNumber(value.AsBigFloat()).String(), marked)
	}
}

// A secretOrigin is the cty mark on a generated secret. It survives functions like sha256, whose results no longer
// contain the secret's text.
type secretOrigin struct{ datum *Datum }

// recordGeneratedSecrets adds the generated secrets that an argument was made from to the glyph's SecretParts.
func (g *Glyph) recordGeneratedSecrets(marks cty.ValueMarks) {
	for mark := range marks {
		if from, ok := mark.(secretOrigin); ok {
			for name, value := range from.datum.Values {
				if name != StandIn && name != PublicKey {
					g.SecretParts = append(g.SecretParts, value)
				}
			}
		}
	}
}

// secretParts returns the generated secrets that g was computed from, and the known secrets that occur in its sensitive
// arguments, sorted.
func (l *loader) secretParts(g *Glyph) []string {
	parts := g.SecretParts
	for _, text := range g.SecretTexts() {
		for _, at := range l.secrets.Find(text) {
			if part := text[at.From:at.To]; len(part) >= minPINLen || Word(text, part) >= 0 {
				parts = append(parts, part)
			}
		}
	}
	slices.Sort(parts)
	return slices.Compact(parts)
}

// secretValues returns SecretParts. Glyphs stored by older versions have none, so it falls back to their sensitive
// strings and numbers.
func (g *Glyph) secretValues() []string {
	if len(g.SecretParts) > 0 {
		return g.SecretParts
	}
	var all []string
	for _, attr := range g.Secret {
		switch v := g.Attrs[attr].(type) {
		case string:
			all = append(all, trimSecretPart(v))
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
