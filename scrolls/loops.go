package scrolls

import (
	"slices"
	"sync"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/funcs"
)

// A forLoop takes the place of each hclsyntax.ForExpr in a loaded file. HCL's own runs anew for each instance of a block.
type forLoop struct {
	*hclsyntax.ForExpr
	cache loopCache
}

// Value implements hcl.Expression.
func (l *forLoop) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	return l.cache.evaluate(l.ForExpr, ctx)
}

// A splat takes the place of each hclsyntax.SplatExpr, for the same reason.
type splat struct {
	*hclsyntax.SplatExpr
	cache loopCache
}

// Value implements hcl.Expression.
func (s *splat) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	return s.cache.evaluate(s.SplatExpr, ctx)
}

// A loopCache remembers the last results of one loop, by the values that the loop refers to. Goroutines may share it.
type loopCache struct {
	once   sync.Once
	inputs loopInputs
	recent funcs.RecentCalls[cty.Value]
}

func (c *loopCache) evaluate(loop hclsyntax.Expression, ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	c.once.Do(func() { c.inputs = inputsOf(loop) })
	values, ok := c.inputs.valuesIn(ctx)
	if !ok || !slices.ContainsFunc(values, funcs.IsLarge) {
		return loop.Value(ctx)
	}
	var diags hcl.Diagnostics
	value, _ := c.recent.Result(values, func() (value cty.Value, err error) { // the only error is diags
		if value, diags = loop.Value(ctx); len(diags) > 0 {
			return value, diags // a diagnostic refers to ctx, so no other context may get this result
		}
		return value, nil
	})
	return value, diags
}

// loopInputs lists what a loop takes from its context.
type loopInputs struct {
	references []hcl.Traversal
	functions  []string
	// isPure is false if the loop reads the disk, renders a template, or uses the item of a splat around the loop.
	isPure bool
}

func inputsOf(loop hclsyntax.Expression) loopInputs {
	inputs := loopInputs{references: loop.Variables(), isPure: true}
	var ownItems []*hclsyntax.AnonSymbolExpr
	_ = hclsyntax.VisitAll(loop, func(node hclsyntax.Node) hcl.Diagnostics {
		switch n := node.(type) {
		case *hclsyntax.FunctionCallExpr:
			inputs.functions = append(inputs.functions, n.Name)
			inputs.isPure = inputs.isPure && funcs.IsPure(n.Name)
		case *hclsyntax.SplatExpr:
			ownItems = append(ownItems, n.Item)
		case *splat:
			ownItems = append(ownItems, n.Item)
		case *hclsyntax.AnonSymbolExpr:
			inputs.isPure = inputs.isPure && slices.Contains(ownItems, n)
		}
		return nil
	})
	return inputs
}

// valuesIn returns the values of the references. ok is false if these values alone do not determine the loop's result.
func (in loopInputs) valuesIn(ctx *hcl.EvalContext) (values []cty.Value, ok bool) {
	if !in.isPure || slices.ContainsFunc(in.functions, func(name string) bool { return !hasFunction(ctx, name) }) {
		return nil, false
	}
	for _, reference := range in.references {
		value, diags := reference.TraverseAbs(ctx)
		if diags.HasErrors() {
			return nil, false
		}
		values = append(values, value)
	}
	return values, true
}

func hasFunction(ctx *hcl.EvalContext, name string) bool {
	for ; ctx != nil; ctx = ctx.Parent() {
		if _, ok := ctx.Functions[name]; ok {
			return true
		}
	}
	return false
}
