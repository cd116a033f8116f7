package scrolls

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// A preview's tokens have the form of a mask.Token, which no encoding or quoting changes, but they hold no hash.
const (
	sensitiveToken = "golemmask0000000000000000"
	unknownToken   = "golemmaskffffffffffffffff"
)

// preview is mask for a Preview: unknown parts become tokens, too. It never fails, but returns one token for an
// expression whose condition or loop is sensitive or unknown.
func (m masker) preview(expr hclsyntax.Expression) cty.Value {
	actual, diags := expr.Value(m.ctx)
	if bare, _ := actual.UnmarkDeep(); diags.HasErrors() || (bare.IsWhollyKnown() && !numbersInRange(bare)) {
		actual = cty.DynamicVal // the load reports the errors that do not come from unknown values
	}
	if actual.IsWhollyKnown() && !actual.ContainsMarked() {
		return actual
	}
	if value := m.previewParts(expr); value.Type() != cty.NilType {
		return value
	}
	return m.withTokens(actual)
}

// previewParts is maskParts for more types of expressions. It returns cty.NilVal if the parts cannot be combined.
func (m masker) previewParts(expr hclsyntax.Expression) cty.Value {
	switch e := expr.(type) {
	case *hclsyntax.ObjectConsKeyExpr:
		return m.preview(e.Wrapped)
	case *hclsyntax.ObjectConsExpr:
		return m.previewObject(e)
	case *hclsyntax.IndexExpr:
		return m.evalUnmarked(&hclsyntax.IndexExpr{Collection: m.previewLiteral(e.Collection), Key: e.Key})
	case *hclsyntax.FunctionCallExpr:
		if !rendersTemplate(e.Name) {
			return m.previewCall(e)
		}
	}
	if value, ok := m.maskParts(expr); ok {
		return value
	}
	return cty.NilVal
}

func (m masker) previewLiteral(expr hclsyntax.Expression) *hclsyntax.LiteralValueExpr {
	return &hclsyntax.LiteralValueExpr{Val: m.preview(expr)}
}

func (m masker) previewObject(e *hclsyntax.ObjectConsExpr) cty.Value {
	var items []hclsyntax.ObjectConsItem
	for _, item := range e.Items {
		items = append(items, hclsyntax.ObjectConsItem{KeyExpr: m.previewLiteral(item.KeyExpr), ValueExpr: m.previewLiteral(item.ValueExpr)})
	}
	object := m.evalUnmarked(&hclsyntax.ObjectConsExpr{Items: items})
	if object.Type() == cty.NilType || object.LengthInt() < len(items) { // tokens can make two keys equal
		return cty.NilVal
	}
	return object
}

// previewCall calls a function, unless the function would compute its result from a token.
func (m masker) previewCall(e *hclsyntax.FunctionCallExpr) cty.Value {
	call := &hclsyntax.FunctionCallExpr{Name: e.Name, ExpandFinal: e.ExpandFinal}
	for i, arg := range e.Args {
		isInserted := (i > 0 && (e.Name == "format" || e.Name == "formatlist")) || (i == 2 && e.Name == "replace")
		literal := m.previewLiteral(arg)
		if !isInserted && !slices.Contains(tokenSafeFuncs, e.Name) && hasAnyToken(literal.Val) {
			return cty.NilVal
		}
		call.Args = append(call.Args, literal)
	}
	return m.evalUnmarked(call)
}

func hasToken(value cty.Value, token string) bool {
	return !AllTexts(fromCty(value), func(text string) bool { return !strings.Contains(text, token) })
}

func hasAnyToken(value cty.Value) bool {
	return hasToken(value, sensitiveToken) || hasToken(value, unknownToken)
}

func unknownIfToken(value cty.Value) cty.Value {
	if hasAnyToken(value) {
		return cty.DynamicVal
	}
	return value
}
