package scrolls

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"golem/scrolls/funcs"
)

// An evaluator evaluates expressions in the current module. It supplies the functions that read files and templates,
// and follows sensitive values and module outputs through each expression.
type evaluator struct {
	opts    *Options
	kinds   kindIndex // for hints
	log     *problemLog
	unknown *unknownValues
	budget  *budget
	files   *sourceFiles

	facts cty.Value
	pure  map[string]function.Function // the load's functions that read no file
	// module is the module being loaded. ctx is its evaluation context, or a child context that adds `each`.
	module  *scope
	ctx     *hcl.EvalContext
	secrets *secretTracker
	// traced holds copies of values, marked with the module outputs that they derive from (see output_uses.go).
	traced      map[contextRoot]map[string]cty.Value
	hasStandIns bool // a secret is postponed (see stand_ins.go)
	passedPaths []*passedPath
	comparisons comparisonLog
	current     hcl.Range // the expression of the scroll that eval is in
	// templateFailures has the errors in template files, by the text that templatefile returned for them.
	templateFailures map[string]*templateFailure
	// neededHostFile is set if the current expression tried to read a remote file. jinjaUses are those of its templates.
	neededHostFile bool
	jinjaUses      []jinjaUse
}

// newEvaluator returns an evaluator that is in no module yet. Call enterRoot before the first evaluation.
func newEvaluator(o *Options, kinds kindIndex) *evaluator {
	unknown := newUnknownValues(o.Offline)
	log := newProblemLog(unknown)
	budget := newBudget(o, log)
	return &evaluator{
		opts: o, kinds: kinds, log: log, unknown: unknown, budget: budget, files: newSourceFiles(o, log, budget),
		facts: hostValue(*o), secrets: newSecretTracker(), comparisons: comparisonLog{},
		traced: map[contextRoot]map[string]cty.Value{}, templateFailures: map[string]*templateFailure{},
	}
}

// eval evaluates an expression and records its diagnostics. ok is false if it has errors.
func (e *evaluator) eval(expr hcl.Expression, ctx *hcl.EvalContext) (value cty.Value, ok bool) {
	if !e.checkReferences(expr) {
		return cty.DynamicVal, false
	}
	e.budget.setPosition(expr.Range(), e.files.byName[expr.Range().Filename])
	e.neededHostFile, e.jinjaUses, e.current = false, nil, expr.Range()
	value, diags := e.evalPartial(expr, ctx)
	for _, d := range diags {
		e.log.diags = append(e.log.diags, e.pointAtTemplate(redactDiagnostic(tidyCallError(e.addHint(d, expr, ctx)), expr, ctx)))
	}
	e.warnOfJinja(expr, ctx)
	if diags.HasErrors() {
		return value, false
	}
	if !e.budget.checkValueSize(value, expr.Range()) {
		return value, false
	}
	e.excuseIfUnknown(expr, value)
	e.judgeComparisons(expr, ctx, expr.Range().Filename, nil)
	e.secrets.collect(e.module, expr, ctx, value)
	return value, true
}

// evalPartial evaluates an expression that may use unknown values, and drops the errors that those values may have
// caused.
func (e *evaluator) evalPartial(expr hcl.Expression, ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	value, diags := expr.Value(ctx)
	switch {
	case diags.HasErrors() && (e.neededHostFile || e.unknown.usesUnknown(expr, ctx)):
		return cty.DynamicVal, e.definiteErrors(expr, ctx, diags)
	case e.opts.Validating && !diags.HasErrors() && !e.unknown.isWhollyKnown(value):
		return value, e.definiteErrors(expr, ctx, nil)
	}
	return value, diags
}

// checkReferences reports whether all variables, locals and modules in expr are declared. For the others it records an
// error with a spelling suggestion.
func (e *evaluator) checkReferences(expr hcl.Expression) bool {
	ok := true
	for _, traversal := range expr.Variables() {
		root, name := splitReference(traversal)
		known := e.module.declared[root]
		if known == nil || name == "" || known[name] {
			continue
		}
		ok = false
		meant := didYouMean(name, slices.Collect(maps.Keys(known)))
		switch root {
		case "var":
			e.log.fail("Undeclared variable", fmt.Sprintf("%s declares no variable %q.%s", e.module.title(), name, meant), traversal.SourceRange())
		case "local":
			e.log.fail("Undeclared local", fmt.Sprintf("%s has no local %q.%s", e.module.title(), name, meant), traversal.SourceRange())
		default:
			e.log.fail("Undeclared module", fmt.Sprintf("%s has no scroll block %q with a source: only such a one has outputs.%s", e.module.title(), name, meant), traversal.SourceRange())
		}
	}
	return ok
}

// splitReference splits var.x or var["x"] into root and name. name is "" if the reference has only a root.
func splitReference(traversal hcl.Traversal) (root, name string) {
	if len(traversal) < 2 {
		return traversal.RootName(), ""
	}
	switch step := traversal[1].(type) {
	case hcl.TraverseAttr:
		return traversal.RootName(), step.Name
	case hcl.TraverseIndex:
		if step.Key.Type() == cty.String {
			return traversal.RootName(), step.Key.AsString()
		}
	}
	return traversal.RootName(), ""
}

// tidyCallError removes the stack trace of a function's panic from a diagnostic, and the period that HCL adds after a
// question mark.
func tidyCallError(d *hcl.Diagnostic) *hcl.Diagnostic {
	if strings.HasSuffix(d.Detail, "?.") {
		asked := *d
		asked.Detail = strings.TrimSuffix(d.Detail, ".")
		d = &asked
	}
	call, ok := hcl.DiagnosticExtra[hclsyntax.FunctionCallDiagExtra](d)
	if !ok {
		return d
	}
	var panicked function.PanicError
	if !errors.As(call.FunctionCallError(), &panicked) {
		return d
	}
	better := *d
	better.Detail = fmt.Sprintf("The function %q has no answer for these values.", call.CalledFunctionName())
	return &better
}

// valueFreeSummaries lists the diagnostics whose details never quote a value. Others may quote a function's argument, a
// key, or an object's attribute names.
var valueFreeSummaries = map[string]bool{
	"Unknown variable": true, "Call to unknown function": true, "Not enough function arguments": true,
	"Too many function arguments": true, "Unsupported attribute": true, "Invalid operand": true,
	"Incorrect condition type": true, "Iteration over non-iterable value": true,
	"Invalid template interpolation value": true,
}

// redactDiagnostic removes the detail and the variable values from a diagnostic if they could reveal a sensitive value.
func redactDiagnostic(d *hcl.Diagnostic, expr hcl.Expression, ctx *hcl.EvalContext) *hcl.Diagnostic {
	secret := usesSecret(expr, ctx)
	if !secret && d.Expression != nil && d.EvalContext != nil {
		secret = usesSecret(d.Expression, d.EvalContext)
	}
	if !secret {
		return d
	}
	quiet := *d
	quiet.Expression, quiet.EvalContext = nil, nil
	if !valueFreeSummaries[d.Summary] && !isAboutPublicFile(d, expr) {
		quiet.Detail = redactedMessage
	}
	return &quiet
}

const redactedMessage = "A sensitive value took part, so what is wrong with it is not shown."

// isAboutPublicFile reports whether d is an error about a file whose name is not sensitive.
func isAboutPublicFile(d *hcl.Diagnostic, expr hcl.Expression) bool {
	call, isCall := hcl.DiagnosticExtra[hclsyntax.FunctionCallDiagExtra](d)
	isOfFile := isCall && readsFile(call.CalledFunctionName()) && d.Expression != nil
	node, isSyntax := expr.(hclsyntax.Node)
	if !isOfFile || !isSyntax || usesSecret(d.Expression, d.EvalContext) {
		return false
	}
	isPublic := true
	_ = hclsyntax.VisitAll(node, func(n hclsyntax.Node) hcl.Diagnostics {
		loop, isLoop := n.(*forLoop)
		// A loop over a sensitive collection has unmarked variables, so check the collection itself.
		for ctx := d.EvalContext; isLoop && ctx != nil; ctx = ctx.Parent() {
			collection, _ := loop.CollExpr.Value(ctx) // the loop's context is not known, so try all and ignore errors
			isPublic = isPublic && !collection.IsMarked()
		}
		return nil
	})
	return isPublic
}

// usesSecret reports whether expr refers to a sensitive value, or calls sensitive().
func usesSecret(expr hcl.Expression, ctx *hcl.EvalContext) bool {
	if ctx == nil {
		return false
	}
	for _, traversal := range expr.Variables() {
		value, diags := traversal.TraverseAbs(ctx)
		if !diags.HasErrors() && value.ContainsMarked() {
			return true
		}
	}
	node, ok := expr.(hclsyntax.Node)
	if !ok {
		return false
	}
	found := false
	_ = hclsyntax.VisitAll(node, func(n hclsyntax.Node) hcl.Diagnostics {
		call, ok := n.(*hclsyntax.FunctionCallExpr)
		found = found || (ok && call.Name == "sensitive")
		return nil
	})
	return found
}

// sensitive is the mark on values that must not be shown.
var sensitive = funcs.Sensitive
