package scrolls

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// wrongCalls are the mistakes of a call that no value of an argument mends.
var wrongCalls = []string{"Call to unknown function", "Not enough function arguments", "Too many function arguments"}

// certainMistakes returns the mistakes that an expression has, whatever its unknown values turn out to be. diags are those of its
// evaluation. Without Options.Validating there are none: a run leaves such an expression to the run that knows the values.
func (l *loader) certainMistakes(expr hcl.Expression, ctx *hcl.EvalContext, diags hcl.Diagnostics) hcl.Diagnostics {
	node, isSyntax := expr.(hclsyntax.Node)
	if !l.o.Validating || !isSyntax {
		return nil
	}
	certain := slices.DeleteFunc(slices.Clone(diags), func(d *hcl.Diagnostic) bool {
		return l.lookedOffline || d.Expression == nil || l.touchesOpen(d.Expression, d.EvalContext)
	})
	if len(certain) > 0 {
		return certain
	}
	// HCL tells no mistake behind an unknown condition, or in a loop over an unknown collection.
	var excused []hcl.Range
	return hclsyntax.VisitAll(node, func(n hclsyntax.Node) hcl.Diagnostics {
		switch n := n.(type) {
		case *hclsyntax.ConditionalExpr:
			excused = append(excused, untaken(n, ctx))
		case *hclsyntax.FunctionCallExpr:
			if n.Name == "try" || n.Name == "can" {
				excused = append(excused, n.Range())
			}
			if !slices.ContainsFunc(excused, func(r hcl.Range) bool { return r.ContainsOffset(n.NameRange.Start.Byte) }) {
				return l.checkCallAlone(n, ctx)
			}
		}
		return nil
	})
}

// untaken returns the range of the result that a known condition rules out; an empty one if the condition is not known.
func untaken(e *hclsyntax.ConditionalExpr, ctx *hcl.EvalContext) hcl.Range {
	condition, _ := e.Condition.Value(ctx) // after a mistake it is unknown
	condition, _ = condition.Unmark()
	switch {
	case condition.RawEquals(cty.True):
		return e.FalseResult.Range()
	case condition.RawEquals(cty.False):
		return e.TrueResult.Range()
	}
	return hcl.Range{}
}

// checkCallAlone calls a function with unknown arguments. Only the fixed name of a file on this machine stays.
func (l *loader) checkCallAlone(call *hclsyntax.FunctionCallExpr, ctx *hcl.EvalContext) hcl.Diagnostics {
	alone := *call
	alone.Args = nil
	for _, arg := range call.Args {
		alone.Args = append(alone.Args, &hclsyntax.LiteralValueExpr{Val: cty.DynamicVal, SrcRange: arg.Range()})
	}
	namesFile := readsFile(call.Name) && len(call.Args) > 0 && l.isFixedName(call.Args[0])
	if namesFile {
		alone.Args[0] = call.Args[0]
	}
	_, diags := alone.Value(ctx)
	return slices.DeleteFunc(diags, func(d *hcl.Diagnostic) bool { return !namesFile && !slices.Contains(wrongCalls, d.Summary) })
}

// readsFile reports whether a function's first argument names a file that it reads.
func readsFile(function string) bool {
	return function == "templatefile" || (strings.HasPrefix(function, "file") && function != "fileset")
}

// isFixedName reports whether an expression is a relative path that is the same for every host.
func (l *loader) isFixedName(expr hcl.Expression) bool {
	name, diags := expr.Value(&hcl.EvalContext{Variables: map[string]cty.Value{"path": l.in.ctx.Variables["path"]}})
	isText := !diags.HasErrors() && name.Type() == cty.String && !name.IsNull()
	return isText && !strings.HasPrefix(name.AsString(), "/")
}
