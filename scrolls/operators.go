package scrolls

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/funcs"
)

// replaceOperators puts golem's own division, modulo, equality, conditional and loops into a parsed expression.
func replaceOperators(expr hclsyntax.Expression) hclsyntax.Expression {
	replaceAt(&expr)
	_ = hclsyntax.VisitAll(expr, func(node hclsyntax.Node) hcl.Diagnostics {
		replaceOperator(node)
		return nil
	})
	return expr
}

// replaceOperator makes a division or modulo reject a zero divisor, and replaces the equalities, conditionals and loops
// among a node's children. The cases cover each place where the grammar allows one of the three without parentheses.
func replaceOperator(node hclsyntax.Node) {
	switch n := node.(type) {
	case *hclsyntax.BinaryOpExpr:
		guardDivision(n)
		replaceAt(&n.LHS, &n.RHS)
	case *equality:
		replaceAt(&n.LHS, &n.RHS)
	case *hclsyntax.Attribute:
		replaceAt(&n.Expr)
	case *hclsyntax.ParenthesesExpr:
		replaceAt(&n.Expression)
	case *hclsyntax.IndexExpr:
		replaceAt(&n.Collection, &n.Key)
	case *hclsyntax.RelativeTraversalExpr:
		replaceAt(&n.Source)
	case *hclsyntax.UnaryOpExpr:
		replaceAt(&n.Val)
	case *hclsyntax.TemplateJoinExpr:
		replaceAt(&n.Tuple)
	case *splat:
		replaceAt(&n.Source, &n.Each)
	case *hclsyntax.TemplateWrapExpr:
		replaceAt(&n.Wrapped)
	case *hclsyntax.ObjectConsKeyExpr:
		replaceAt(&n.Wrapped)
	case *conditional:
		replaceAt(&n.Condition, &n.TrueResult, &n.FalseResult)
	case *forLoop:
		replaceAt(&n.CollExpr, &n.KeyExpr, &n.ValExpr, &n.CondExpr)
	case *hclsyntax.TemplateExpr:
		replaceEach(n.Parts)
	case *hclsyntax.TupleConsExpr:
		replaceEach(n.Exprs)
	case *hclsyntax.FunctionCallExpr:
		replaceEach(n.Args)
	case *hclsyntax.ObjectConsExpr:
		for i := range n.Items {
			replaceAt(&n.Items[i].ValueExpr)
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

func replaceEach(all []hclsyntax.Expression) {
	for i := range all {
		replaceAt(&all[i])
	}
}

func replaceAt(places ...*hclsyntax.Expression) {
	for _, place := range places {
		switch original := (*place).(type) {
		case *hclsyntax.ConditionalExpr:
			*place = &conditional{ConditionalExpr: original}
		case *hclsyntax.ForExpr:
			*place = &forLoop{ForExpr: original}
		case *hclsyntax.SplatExpr:
			*place = &splat{SplatExpr: original}
		case *hclsyntax.BinaryOpExpr:
			if original.Op == hclsyntax.OpEqual || original.Op == hclsyntax.OpNotEqual {
				*place = &equality{original, funcs.Remembering(original.Op.Impl.Call)}
			}
		}
	}
}

// An equality takes the place of each == and != in a loaded file. HCL's own walks a large operand in each round of a loop.
type equality struct {
	*hclsyntax.BinaryOpExpr
	compare funcs.Body
}

// Value implements hcl.Expression.
func (q *equality) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	left, right := evaluateOnce(q.LHS, ctx), evaluateOnce(q.RHS, ctx)
	if len(left.diags)+len(right.diags) == 0 {
		if result, err := q.compare([]cty.Value{left.value, right.value}); err == nil {
			return result, nil
		}
	}
	prepared := *q.BinaryOpExpr // HCL words the errors
	prepared.LHS, prepared.RHS = left, right
	return prepared.Value(ctx)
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
