package scrolls

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/internal/mask"
)

// A masker evaluates a sensitive expression once more, with a token in the place of each sensitive part (ADR 0106). It builds
// its result from unmarked values and tokens alone. An expression that it cannot take apart becomes one token.
type masker struct {
	l   *loader
	ctx *hcl.EvalContext
	// bound has the masked variables of the template and the loops around the expression.
	bound map[string]cty.Value
}

// A definition is the expression of a local or of a module's input, with the place where it is evaluated.
type definition struct {
	expr hclsyntax.Expression
	in   *scope
	ctx  *hcl.EvalContext

	masked       cty.Value
	isMasked, ok bool
}

// keepsTokens are the functions that neither cut nor recode the letters and digits of their arguments.
var keepsTokens = []string{"chomp", "concat", "flatten", "indent", "join", "jsonencode", "merge", "trimspace", "yamlencode"}

// noteMasked adds a sensitive text to the glyph's Masked, if any part of the text is public.
func (l *loader) noteMasked(g *Glyph, attr *hclsyntax.Attribute, ctx *hcl.EvalContext) {
	value, ok := masker{l: l, ctx: ctx}.value(attr.Expr)
	if !ok || value.Type() != cty.String || strings.TrimSpace(mask.ReplaceTokens(value.AsString(), "")) == "" {
		return
	}
	if g.Masked == nil {
		g.Masked = map[string]string{}
	}
	g.Masked[attr.Name] = value.AsString()
}

// value returns the masked value of an expression. It fails if a condition or a loop is sensitive.
func (m masker) value(expr hclsyntax.Expression) (cty.Value, bool) {
	actual, diags := expr.Value(m.ctx)
	if diags.HasErrors() || !actual.IsWhollyKnown() {
		return cty.NilVal, false
	}
	if !actual.ContainsMarked() {
		return actual, true
	}
	masked, ok := m.byParts(expr)
	if ok && masked.Type() == cty.NilType {
		masked = withTokens(actual)
	}
	return masked, ok
}

// byParts masks the parts of an expression, and puts them together. It returns cty.NilVal if it does not know the parts.
func (m masker) byParts(expr hclsyntax.Expression) (cty.Value, bool) {
	switch e := expr.(type) {
	case *hclsyntax.ParenthesesExpr:
		return m.value(e.Expression)
	case *hclsyntax.TemplateWrapExpr:
		return m.value(e.Wrapped)
	case *hclsyntax.TemplateExpr:
		parts, ok := m.literals(e.Parts...)
		return m.assemble(&hclsyntax.TemplateExpr{Parts: parts}), ok
	case *hclsyntax.TemplateJoinExpr:
		if tuple, ok := m.literals(e.Tuple); ok {
			return m.assemble(&hclsyntax.TemplateJoinExpr{Tuple: tuple[0]}), true
		}
		return cty.NilVal, false
	case *hclsyntax.TupleConsExpr:
		elements, ok := m.literals(e.Exprs...)
		return m.assemble(&hclsyntax.TupleConsExpr{Exprs: elements}), ok
	case *hclsyntax.ObjectConsExpr:
		return m.object(e)
	case *hclsyntax.ConditionalExpr:
		return m.chosen(e)
	case *hclsyntax.ForExpr:
		return m.loop(e)
	case *hclsyntax.ScopeTraversalExpr:
		return m.reference(e.Traversal)
	case *hclsyntax.FunctionCallExpr:
		return m.call(e)
	}
	return cty.NilVal, true
}

// literals returns the masked values of expressions as literals.
func (m masker) literals(exprs ...hclsyntax.Expression) (all []hclsyntax.Expression, ok bool) {
	for _, expr := range exprs {
		value, ok := m.value(expr)
		if !ok {
			return nil, false
		}
		all = append(all, &hclsyntax.LiteralValueExpr{Val: value})
	}
	return all, true
}

// assemble returns the value of an expression; cty.NilVal if that is sensitive, or if a token does not fit its place.
func (m masker) assemble(expr hclsyntax.Expression) cty.Value {
	value, diags := expr.Value(m.ctx)
	if diags.HasErrors() || value.ContainsMarked() {
		return cty.NilVal
	}
	return value
}

func (m masker) object(e *hclsyntax.ObjectConsExpr) (cty.Value, bool) {
	items := slices.Clone(e.Items)
	for i := range items {
		value, ok := m.literals(items[i].ValueExpr)
		if !ok {
			return cty.NilVal, false
		}
		items[i].ValueExpr = value[0]
	}
	return m.assemble(&hclsyntax.ObjectConsExpr{Items: items}), true
}

func (m masker) chosen(e *hclsyntax.ConditionalExpr) (cty.Value, bool) {
	switch condition := m.assemble(e.Condition); {
	case condition.Type() != cty.Bool:
		return cty.NilVal, false
	case condition.True():
		return m.value(e.TrueResult)
	}
	return m.value(e.FalseResult)
}

func (m masker) loop(e *hclsyntax.ForExpr) (cty.Value, bool) {
	collection, diags := e.CollExpr.Value(m.ctx)
	if diags.HasErrors() || collection.IsMarked() {
		return cty.NilVal, false
	}
	if e.KeyExpr != nil {
		return cty.NilVal, true
	}
	var results []cty.Value
	for key, element := range collection.Elements() {
		inner := masker{m.l, m.ctx.NewChild(), map[string]cty.Value{}}
		inner.ctx.Variables = map[string]cty.Value{e.KeyVar: key, e.ValVar: element}
		maps.Copy(inner.bound, m.bound)
		inner.bound[e.KeyVar], inner.bound[e.ValVar] = key, withTokens(element)
		if e.CondExpr != nil {
			isTaken := inner.assemble(e.CondExpr)
			if isTaken.Type() != cty.Bool {
				return cty.NilVal, false
			}
			if isTaken.False() {
				continue
			}
		}
		result, ok := inner.value(e.ValExpr)
		if !ok {
			return cty.NilVal, false
		}
		results = append(results, result)
	}
	return cty.TupleVal(results), true
}

// reference follows a name to the expression that has made its value.
func (m masker) reference(traversal hcl.Traversal) (cty.Value, bool) {
	root, name := reference(traversal)
	whole, isBound := m.bound[root]
	rest := traversal[1:]
	if !isBound {
		d := m.l.in.definitions[root+"."+name]
		if d == nil {
			return cty.NilVal, true
		}
		if !d.isMasked {
			leave := m.l.enter(d.in, d.ctx)
			d.masked, d.ok = masker{l: m.l, ctx: d.ctx}.value(d.expr)
			d.isMasked = true
			leave()
		}
		if !d.ok {
			return cty.NilVal, true
		}
		whole, rest = d.masked, traversal[2:]
	}
	return m.assemble(&hclsyntax.RelativeTraversalExpr{Source: &hclsyntax.LiteralValueExpr{Val: whole}, Traversal: rest}), true
}

func (m masker) call(e *hclsyntax.FunctionCallExpr) (cty.Value, bool) {
	isTemplate := e.Name == "templatefile" || e.Name == "templatestring"
	if isTemplate && !e.ExpandFinal {
		return m.template(e)
	}
	if !slices.Contains(keepsTokens, e.Name) {
		return cty.NilVal, true
	}
	args, ok := m.literals(e.Args...)
	if !ok {
		return cty.NilVal, false
	}
	return m.assemble(&hclsyntax.FunctionCallExpr{Name: e.Name, Args: args, ExpandFinal: e.ExpandFinal}), true
}

func (m masker) template(e *hclsyntax.FunctionCallExpr) (cty.Value, bool) {
	text := e.Args[0]
	if e.Name == "templatefile" {
		text = &hclsyntax.FunctionCallExpr{Name: "file", Args: e.Args[:1]}
	}
	source := m.assemble(text)
	vars, diags := e.Args[1].Value(m.ctx)
	if diags.HasErrors() || vars.IsMarked() || source.Type() != cty.String {
		return cty.NilVal, true
	}
	masked, ok := m.value(e.Args[1])
	expr, err := m.l.parseTemplate(source.AsString(), "the template")
	if !ok || err != nil || !masked.CanIterateElements() {
		return cty.NilVal, false
	}
	ctx := &hcl.EvalContext{Variables: vars.AsValueMap(), Functions: m.l.in.ctx.Functions}
	return masker{m.l, ctx, masked.AsValueMap()}.value(expr)
}

// withTokens returns a value with a token for each marked value in it.
func withTokens(value cty.Value) cty.Value {
	return replaceMarked(value, func(marked cty.Value) string {
		bare, _ := marked.UnmarkDeep()
		return mask.Token(bare.GoString())
	})
}

// MaskedDiff returns the changed lines of an argument that has sensitive parts in either version of a glyph. It returns "" if
// the text stays hidden whole. unified makes the diff of two texts, without lines around a change.
func MaskedDiff(old, next *Glyph, attr string, unified func(old, next []byte) string) string {
	from, isOldKnown := old.maskedText(attr)
	to, isNextKnown := next.maskedText(attr)
	if !isOldKnown || !isNextKnown || old.Masked[attr]+next.Masked[attr] == "" {
		return ""
	}
	return mask.Diff(unified([]byte(from.Masked), []byte(to.Masked)), from, to)
}

// maskedText returns a text argument, and whether its sensitive parts are known.
func (g *Glyph) maskedText(attr string) (mask.Text, bool) {
	text, isText := g.Attrs[attr].(string)
	masked, isKnown := g.Masked[attr]
	if !slices.Contains(g.Secret, attr) {
		masked, isKnown = text, true
	}
	return mask.Text{Clear: text, Masked: masked}, isText && isKnown && g.Attrs["sensitive"] != true
}
