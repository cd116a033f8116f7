package scrolls

import (
	"maps"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/function"

	"golem/scrolls/internal/funcs"
	"golem/scrolls/internal/syntax"
)

// templates are the functions that evaluate a file or a text as a template, with the given
// variables and every function but themselves.
func (l *loader) templates(all map[string]function.Function) (file, text function.Function) {
	inner := maps.Clone(all)
	vars := function.Parameter{Name: "vars", Type: cty.DynamicPseudoType, AllowMarked: true, AllowUnknown: l.o.Validating, AllowDynamicType: l.o.Validating}
	file = funcs.Returning(cty.String, append(funcs.StringParams("path"), vars), func(args []cty.Value) (cty.Value, error) {
		name := args[0].AsString()
		data, err := l.readFile(name)
		if err != nil {
			return cty.NilVal, function.NewArgError(0, err)
		}
		text, err := utf8Text(data)
		if err != nil {
			return cty.NilVal, function.NewArgErrorf(0, "cannot use %q: %w", name, err)
		}
		return l.render(text, name, args[1], inner)
	})
	text = funcs.Returning(cty.String, append(funcs.StringParams("template"), vars), func(args []cty.Value) (cty.Value, error) {
		return l.render(args[0].AsString(), "the template", args[1], inner)
	})
	return file, text
}

// render evaluates a template; shown is how messages call it.
func (l *loader) render(source, shown string, args cty.Value, functions map[string]function.Function) (cty.Value, error) {
	vars, marks := args.Unmark()
	if vars.IsKnown() && !vars.Type().IsObjectType() && !vars.Type().IsMapType() {
		return cty.NilVal, function.NewArgErrorf(1, "the variables are a map or an object")
	}
	expr, err := l.parseTemplate(source, shown)
	if err != nil {
		return cty.NilVal, err
	}
	ctx := &hcl.EvalContext{Variables: templateVariables(expr, vars), Functions: functions}
	value, diags := l.valueSoFar(expr, ctx)
	if diags.HasErrors() {
		first := *discreet(diags[0], expr, ctx)
		if len(marks) > 0 && !quotesNothing[first.Summary] {
			first.Detail = notShown
		}
		return cty.NilVal, templateError(shown, hcl.Diagnostics{&first})
	}
	text, err := convert.Convert(value, cty.String)
	if err == nil && !text.IsKnown() && (l.lookedOffline || !vars.IsWhollyKnown()) {
		return text.WithMarks(marks), nil
	}
	if err != nil || text.IsNull() || !text.IsKnown() {
		return cty.NilVal, function.NewArgErrorf(0, "%q makes %s, not text", shown, value.Type().FriendlyName())
	}
	return text.WithMarks(marks), nil
}

// templateVariables returns the variables that a template sees. If not even their names are known, it has all that it uses.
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

// mostTemplates is how many parsed templates a loader keeps.
const mostTemplates = 64

// parseTemplate parses a text once, however many glyphs are made of it.
func (l *loader) parseTemplate(source, shown string) (hclsyntax.Expression, error) {
	if expr := l.parsed[[2]string{shown, source}]; expr != nil {
		return expr, nil
	}
	data := []byte(source)
	if err := syntax.CheckWith(data, shown, hclsyntax.LexTemplate); err != nil {
		return nil, function.NewArgErrorf(0, "cannot use %q: %w", shown, err)
	}
	expr, diags := hclsyntax.ParseTemplate(data, shown, hcl.InitialPos)
	if diags.HasErrors() {
		return nil, templateError(shown, diags)
	}
	dividedIn(expr)
	if len(l.parsed)%mostTemplates == 0 {
		l.parsed = map[[2]string]hclsyntax.Expression{}
	}
	l.parsed[[2]string{shown, source}] = expr
	return expr, nil
}

// templateError tells a template's first mistake with its place in the template.
func templateError(name string, diags hcl.Diagnostics) error {
	d := diags[0]
	line := 0
	if d.Subject != nil {
		line = d.Subject.Start.Line
	}
	return function.NewArgErrorf(0, "%s:%d: %s; %s", name, line, d.Summary, strings.TrimSuffix(d.Detail, "."))
}
