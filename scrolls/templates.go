package scrolls

import (
	"maps"
	"path/filepath"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/function"

	"golem/scrolls/funcs"
)

// templateFuncs returns templatefile and templatestring. A template may call every function except these two.
func (e *evaluator) templateFuncs(all map[string]function.Function, newFunc functionMaker) (file, text function.Function) {
	inner := maps.Clone(all)
	vars := function.Parameter{Name: "vars", Type: cty.DynamicPseudoType, AllowMarked: true, AllowUnknown: e.opts.Validating, AllowDynamicType: e.opts.Validating}
	file = newFunc(cty.String, append(funcs.StringParams("path"), vars), func(args []cty.Value) (cty.Value, error) {
		name := args[0].AsString()
		data, marks, err := e.readFile(name)
		if err != nil {
			return cty.NilVal, function.NewArgError(0, err)
		}
		text, err := utf8Text(name, data)
		if err != nil {
			return cty.NilVal, function.NewArgErrorf(0, "cannot use %q: %w", name, err)
		}
		return e.renderTemplate(text, name, args[1].WithMarks(marks), inner)
	})
	text = newFunc(cty.String, append(funcs.StringParams("template"), vars), func(args []cty.Value) (cty.Value, error) {
		return e.renderTemplate(args[0].AsString(), inlineTemplate, args[1], inner)
	})
	return file, text
}

// renderTemplate evaluates a template. shown is its name in error messages.
func (e *evaluator) renderTemplate(source, shown string, args cty.Value, functions map[string]function.Function) (cty.Value, error) {
	vars, marks := args.Unmark()
	if vars.IsKnown() && !vars.Type().IsObjectType() && !vars.Type().IsMapType() {
		return cty.NilVal, function.NewArgErrorf(1, "the variables are a map or an object")
	}
	expr, err := e.parseTemplate(source, shown)
	if err != nil {
		return cty.NilVal, err
	}
	ctx := &hcl.EvalContext{Variables: templateVariables(expr, vars), Functions: functions}
	value, diags := e.evalPartial(expr, ctx)
	if diags.HasErrors() {
		first := *redactDiagnostic(e.addTemplateHint(diags[0], expr, ctx, len(marks) > 0), expr, ctx)
		if len(marks) > 0 && !valueFreeSummaries[first.Summary] {
			first.Detail = redactedMessage
		}
		return cty.NilVal, e.templateError(shown, source, &first)
	}
	if shown != inlineTemplate && len(marks) == 0 && !filepath.IsAbs(shown) { // a file of the host may hold secrets
		e.judgeComparisons(expr, ctx, e.displayPath(shown), []byte(source))
	}
	e.jinjaUses = append(e.jinjaUses, findJinjaUses(source, shown, expr, ctx.Variables)...)
	text, err := convert.Convert(value, cty.String)
	hasUnknownInput := func() bool { return e.neededHostFile || !vars.IsWhollyKnown() } // walks all variables
	if err == nil && !text.IsKnown() && hasUnknownInput() {
		return text.WithMarks(marks), nil
	}
	if err != nil || text.IsNull() || !text.IsKnown() {
		return cty.NilVal, function.NewArgErrorf(0, "%q makes %s, not text", shown, value.Type().FriendlyName())
	}
	return text.WithMarks(marks), nil
}

// templateVariables returns the variables for a template. If vars is unknown, every variable that the template uses is
// an unknown value.
func templateVariables(template hcl.Expression, vars cty.Value) map[string]cty.Value {
	all := map[string]cty.Value{}
	if vars.IsKnown() {
		maps.Copy(all, vars.AsValueMap())
		return all
	}
	for _, traversal := range template.Variables() {
		all[traversal.RootName()] = cty.DynamicVal
	}
	return all
}

// parseTemplate parses a template, and caches the result.
func (e *evaluator) parseTemplate(source, shown string) (hclsyntax.Expression, error) {
	expr, diags, err := e.files.parsed.template(source, shown)
	if err != nil {
		return nil, function.NewArgErrorf(0, "cannot use %q: %w", shown, err)
	}
	if diags.HasErrors() {
		return nil, e.templateError(shown, source, explainSequence(diags, []byte(source))[0])
	}
	return expr, nil
}
