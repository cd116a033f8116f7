package scrolls

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// callErrorSummaries are the summaries of function call errors that do not depend on the arguments' values.
var callErrorSummaries = []string{"Call to unknown function", "Not enough function arguments", "Too many function arguments"}

// definiteErrors returns the errors that expr has regardless of its unknown values, given the diags from evaluating it.
// Without Options.Validating it returns nil: a later run that knows the values will find the errors.
func (e *evaluator) definiteErrors(expr hcl.Expression, ctx *hcl.EvalContext, diags hcl.Diagnostics) hcl.Diagnostics {
	node, isSyntax := expr.(hclsyntax.Node)
	if !e.opts.Validating || !isSyntax {
		return nil
	}
	certain := slices.DeleteFunc(slices.Clone(diags), func(d *hcl.Diagnostic) bool {
		return e.neededHostFile || d.Expression == nil || e.unknown.usesUnknown(d.Expression, d.EvalContext)
	})
	if len(certain) > 0 {
		return certain
	}
	// HCL reports no errors under an unknown condition or in a loop over an unknown collection, so check each function
	// call separately. Skip calls inside try, can and untaken branches.
	var excused []hcl.Range
	return hclsyntax.VisitAll(node, func(n hclsyntax.Node) hcl.Diagnostics {
		switch n := n.(type) {
		case *conditional:
			excused = append(excused, untakenBranch(n.ConditionalExpr, ctx))
		case *hclsyntax.FunctionCallExpr:
			if n.Name == "try" || n.Name == "can" {
				excused = append(excused, n.Range())
			}
			if !slices.ContainsFunc(excused, func(r hcl.Range) bool { return r.ContainsOffset(n.NameRange.Start.Byte) }) {
				return e.checkCallWithUnknownArgs(n, ctx)
			}
		}
		return nil
	})
}

// untakenBranch returns the source range of the branch that the condition rules out, or an empty range if the condition
// is unknown.
func untakenBranch(e *hclsyntax.ConditionalExpr, ctx *hcl.EvalContext) hcl.Range {
	condition, _ := e.Condition.Value(ctx) // on error the value is unknown, which rules out no branch
	condition, _ = condition.Unmark()
	switch {
	case condition.RawEquals(cty.True):
		return e.FalseResult.Range()
	case condition.RawEquals(cty.False):
		return e.TrueResult.Range()
	}
	return hcl.Range{}
}

// checkCallWithUnknownArgs checks a function call with its arguments replaced by unknown values. A constant relative
// file name is kept, so that the file is checked, too.
func (e *evaluator) checkCallWithUnknownArgs(call *hclsyntax.FunctionCallExpr, ctx *hcl.EvalContext) hcl.Diagnostics {
	alone := *call
	alone.Args = nil
	for _, arg := range call.Args {
		alone.Args = append(alone.Args, &hclsyntax.LiteralValueExpr{Val: cty.DynamicVal, SrcRange: arg.Range()})
	}
	namesFile := readsFile(call.Name) && len(call.Args) > 0 && e.isConstantRelativePath(call.Args[0])
	if namesFile {
		alone.Args[0] = call.Args[0]
	}
	_, diags := alone.Value(ctx)
	return slices.DeleteFunc(diags, func(d *hcl.Diagnostic) bool { return !namesFile && !slices.Contains(callErrorSummaries, d.Summary) })
}

// readsFile reports whether a function's first argument names a file that it reads.
func readsFile(function string) bool {
	return function == "templatefile" || (strings.HasPrefix(function, "file") && function != "fileset")
}

// isConstantRelativePath reports whether an expression is a relative path that is the same for every host.
func (e *evaluator) isConstantRelativePath(expr hcl.Expression) bool {
	name, diags := expr.Value(&hcl.EvalContext{Variables: map[string]cty.Value{"path": e.module.ctx.Variables["path"]}})
	isText := !diags.HasErrors() && name.Type() == cty.String && !name.IsNull()
	return isText && !strings.HasPrefix(name.AsString(), "/") && !e.isBeyondPreview(name.AsString())
}
