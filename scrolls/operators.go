package scrolls

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/funcs"
)

// replaceOperators puts golem's own division, modulo and conditional into a parsed expression.
func replaceOperators(expr hclsyntax.Expression) hclsyntax.Expression {
	replaceConditional(&expr)
	_ = hclsyntax.VisitAll(expr, func(node hclsyntax.Node) hcl.Diagnostics {
		replaceOperator(node)
		return nil
	})
	return expr
}

// replaceOperator makes a division or modulo reject a zero divisor, and replaces the conditionals among a node's children.
// It covers each place where the grammar allows a conditional without parentheses.
func replaceOperator(node hclsyntax.Node) {
	switch n := node.(type) {
	case *hclsyntax.BinaryOpExpr:
		guardDivision(n)
	case *hclsyntax.Attribute:
		replaceConditional(&n.Expr)
	case *hclsyntax.ParenthesesExpr:
		replaceConditional(&n.Expression)
	case *hclsyntax.IndexExpr:
		replaceConditional(&n.Key)
	case *hclsyntax.TemplateWrapExpr:
		replaceConditional(&n.Wrapped)
	case *hclsyntax.ObjectConsKeyExpr:
		replaceConditional(&n.Wrapped)
	case *conditional:
		replaceConditional(&n.Condition, &n.TrueResult, &n.FalseResult)
	case *hclsyntax.ForExpr:
		replaceConditional(&n.CollExpr, &n.KeyExpr, &n.ValExpr, &n.CondExpr)
	case *hclsyntax.TemplateExpr:
		replaceConditionals(n.Parts)
	case *hclsyntax.TupleConsExpr:
		replaceConditionals(n.Exprs)
	case *hclsyntax.FunctionCallExpr:
		replaceConditionals(n.Args)
	case *hclsyntax.ObjectConsExpr:
		for i := range n.Items {
			replaceConditional(&n.Items[i].ValueExpr)
		}
	}
}

func guardDivision(binary *hclsyntax.BinaryOpExpr) {
	switch binary.Op {
	case hclsyntax.OpDivide:
		binary.Op = &hclsyntax.Operation{Impl: funcs.Divide, Type: cty.Number}
	case hclsyntax.OpModulo:
		binary.Op = &hclsyntax.Operation{Impl: funcs.Modulo, Type: cty.Number}
	}
}

func replaceConditionals(all []hclsyntax.Expression) {
	for i := range all {
		replaceConditional(&all[i])
	}
}

func replaceConditional(places ...*hclsyntax.Expression) {
	for _, place := range places {
		if original, ok := (*place).(*hclsyntax.ConditionalExpr); ok {
			*place = &conditional{ConditionalExpr: original}
		}
	}
}

// A conditional takes the place of each hclsyntax.ConditionalExpr in a loaded file. HCL's own needs quadratic time to
// find the common type of two long results.
type conditional struct {
	*hclsyntax.ConditionalExpr
	unifier funcs.Unifier
}

// Value implements hcl.Expression.
func (c *conditional) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	ifTrue, ifFalse := evaluateOnce(c.TrueResult, ctx), evaluateOnce(c.FalseResult, ctx)
	ifTrue.value, ifFalse.value = c.unifier.Prepare(ifTrue.value, ifFalse.value)
	prepared := *c.ConditionalExpr
	prepared.TrueResult, prepared.FalseResult = ifTrue, ifFalse
	value, diags := prepared.Value(ctx)
	for _, d := range diags { // redaction and hints examine the expression of a diagnostic
		if result, ok := d.Expression.(*evaluated); ok {
			d.Expression = result.Expression
		} else if d.Expression == &prepared {
			d.Expression = c
		}
	}
	return value, diags
}

// An evaluated is an expression with its result.
type evaluated struct {
	hclsyntax.Expression
	value cty.Value
	diags hcl.Diagnostics
}

func evaluateOnce(expr hclsyntax.Expression, ctx *hcl.EvalContext) *evaluated {
	value, diags := expr.Value(ctx)
	return &evaluated{expr, value, diags}
}

// Value implements hcl.Expression.
func (e *evaluated) Value(*hcl.EvalContext) (cty.Value, hcl.Diagnostics) { return e.value, e.diags }
