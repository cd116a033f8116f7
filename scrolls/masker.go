package scrolls

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/mask"
)

// A masker re-evaluates a sensitive expression with a placeholder (mask.Token) for each sensitive part, so that a diff
// can show the rest (docs/design/secrets.md). The result has only public values and tokens. Unsupported expressions become tokens.
type masker struct {
	exprs *evaluator
	ctx   *hcl.EvalContext
	// maskedVars holds the masked values of the template and loop variables that are in scope.
	maskedVars map[string]cty.Value
}

// A definition is the expression of a local or a module input, with the scope and context to evaluate it in.
type definition struct {
	expr  hclsyntax.Expression
	scope *scope
	ctx   *hcl.EvalContext

	masked       cty.Value
	isMasked, ok bool
}

// mayBeMasked reports whether a masker may need the definition of a value.
func (e *evaluator) mayBeMasked(value cty.Value) bool {
	return value.ContainsMarked() || (e.opts.Preview != nil && !value.IsWhollyKnown())
}

// tokenSafeFuncs are the functions that copy a mask.Token from their arguments to their result unchanged.
var tokenSafeFuncs = []string{"chomp", "concat", "flatten", "indent", "join", "jsonencode", "merge", "trimspace", "yamlencode"}

// recordMasked stores a string argument in g.Masked, with tokens for its sensitive parts, if any part of it is public.
func (e *evaluator) recordMasked(g *Glyph, attr *hclsyntax.Attribute, ctx *hcl.EvalContext) {
	value, ok := masker{exprs: e, ctx: ctx}.mask(attr.Expr)
	if !ok || value.Type() != cty.String || strings.TrimSpace(mask.ReplaceTokens(value.AsString(), "")) == "" {
		return
	}
	if g.Masked == nil {
		g.Masked = map[string]string{}
	}
	g.Masked[attr.Name] = value.AsString()
}

// publicText evaluates a sensitive string with Hidden in place of each sensitive part.
func (e *evaluator) publicText(expr hclsyntax.Expression, ctx *hcl.EvalContext) string {
	value, ok := masker{exprs: e, ctx: ctx}.mask(expr)
	if !ok || value.Type() != cty.String {
		return Hidden
	}
	return mask.ReplaceTokens(value.AsString(), Hidden)
}

// mask evaluates expr with tokens for its sensitive parts. It fails on a sensitive condition or loop collection.
func (m masker) mask(expr hclsyntax.Expression) (cty.Value, bool) {
	if m.exprs.opts.Preview != nil {
		return m.preview(expr), true
	}
	actual, diags := expr.Value(m.ctx)
	if diags.HasErrors() || !actual.IsWhollyKnown() {
		return cty.NilVal, false
	}
	if !actual.ContainsMarked() {
		return actual, true
	}
	masked, ok := m.maskParts(expr)
	if ok && masked.Type() == cty.NilType {
		masked = m.withTokens(actual)
	}
	return masked, ok
}

// maskParts masks each subexpression and combines the results. It returns cty.NilVal for an unsupported type of
// expression.
func (m masker) maskParts(expr hclsyntax.Expression) (cty.Value, bool) {
	switch e := expr.(type) {
	case *hclsyntax.ParenthesesExpr:
		return m.mask(e.Expression)
	case *hclsyntax.TemplateWrapExpr:
		return m.mask(e.Wrapped)
	case *hclsyntax.TemplateExpr:
		parts, ok := m.maskToLiterals(e.Parts...)
		return m.evalUnmarked(&hclsyntax.TemplateExpr{Parts: parts}), ok
	case *hclsyntax.TemplateJoinExpr:
		if tuple, ok := m.mask(e.Tuple); ok && tuple.Type().IsTupleType() { // HCL panics on a token in place of the tuple
			return m.evalUnmarked(&hclsyntax.TemplateJoinExpr{Tuple: &hclsyntax.LiteralValueExpr{Val: tuple}}), true
		}
		return cty.NilVal, false
	case *hclsyntax.TupleConsExpr:
		elements, ok := m.maskToLiterals(e.Exprs...)
		return m.evalUnmarked(&hclsyntax.TupleConsExpr{Exprs: elements}), ok
	case *hclsyntax.ObjectConsExpr:
		return m.maskObject(e)
	case *conditional:
		return m.maskConditional(e.ConditionalExpr)
	case *forLoop:
		return m.maskLoop(e.ForExpr)
	case *hclsyntax.ScopeTraversalExpr:
		return m.maskReference(e.Traversal)
	case *hclsyntax.FunctionCallExpr:
		return m.maskCall(e)
	}
	return cty.NilVal, true
}

func (m masker) maskToLiterals(exprs ...hclsyntax.Expression) (all []hclsyntax.Expression, ok bool) {
	for _, expr := range exprs {
		value, ok := m.mask(expr)
		if !ok {
			return nil, false
		}
		all = append(all, &hclsyntax.LiteralValueExpr{Val: value})
	}
	return all, true
}

// evalUnmarked evaluates expr. It returns cty.NilVal for a sensitive or unknown result, or for an error, which a
// mask.Token may cause.
func (m masker) evalUnmarked(expr hclsyntax.Expression) cty.Value {
	value, diags := expr.Value(m.ctx)
	if diags.HasErrors() || value.ContainsMarked() || !value.IsWhollyKnown() {
		return cty.NilVal
	}
	return value
}

func (m masker) maskObject(e *hclsyntax.ObjectConsExpr) (cty.Value, bool) {
	items := slices.Clone(e.Items)
	for i := range items {
		value, ok := m.maskToLiterals(items[i].ValueExpr)
		if !ok {
			return cty.NilVal, false
		}
		items[i].ValueExpr = value[0]
	}
	return m.evalUnmarked(&hclsyntax.ObjectConsExpr{Items: items}), true
}

func (m masker) maskConditional(e *hclsyntax.ConditionalExpr) (cty.Value, bool) {
	switch condition := m.evalUnmarked(e.Condition); {
	case condition.Type() != cty.Bool:
		return cty.NilVal, false
	case condition.True():
		return m.mask(e.TrueResult)
	}
	return m.mask(e.FalseResult)
}

func (m masker) maskLoop(e *hclsyntax.ForExpr) (cty.Value, bool) {
	collection, diags := e.CollExpr.Value(m.ctx)
	if diags.HasErrors() || !isPublicCollection(collection) {
		return cty.NilVal, false
	}
	if e.KeyExpr != nil {
		return cty.NilVal, true
	}
	var results []cty.Value
	for key, element := range collection.Elements() {
		inner := masker{m.exprs, m.ctx.NewChild(), map[string]cty.Value{}}
		inner.ctx.Variables = map[string]cty.Value{e.KeyVar: key, e.ValVar: element}
		maps.Copy(inner.maskedVars, m.maskedVars)
		inner.maskedVars[e.KeyVar], inner.maskedVars[e.ValVar] = key, m.withTokens(element)
		if e.CondExpr != nil {
			isTaken := inner.evalUnmarked(e.CondExpr)
			if isTaken.Type() != cty.Bool {
				return cty.NilVal, false
			}
			if isTaken.False() {
				continue
			}
		}
		result, ok := inner.mask(e.ValExpr)
		if !ok {
			return cty.NilVal, false
		}
		results = append(results, result)
	}
	return cty.TupleVal(results), true
}

// isPublicCollection reports whether value is a collection that is neither sensitive nor unknown as a whole.
func isPublicCollection(value cty.Value) bool {
	isPresent := value.IsKnown() && !value.IsNull()
	return isPresent && !value.IsMarked() && value.CanIterateElements()
}

// maskReference masks a variable or local by masking the expression that defines it.
func (m masker) maskReference(traversal hcl.Traversal) (cty.Value, bool) {
	root, name := splitReference(traversal)
	whole, isBound := m.maskedVars[root]
	rest := traversal[1:]
	if !isBound {
		d := m.exprs.module.definitions[root+"."+name]
		if d == nil {
			return cty.NilVal, true
		}
		if !d.isMasked {
			leave := m.exprs.enterScope(d.scope, d.ctx)
			d.masked, d.ok = masker{exprs: m.exprs, ctx: d.ctx}.mask(d.expr)
			d.isMasked = true
			leave()
		}
		if !d.ok {
			return cty.NilVal, true
		}
		whole, rest = d.masked, traversal[2:]
	}
	return m.evalUnmarked(&hclsyntax.RelativeTraversalExpr{Source: &hclsyntax.LiteralValueExpr{Val: whole}, Traversal: rest}), true
}

func (m masker) maskCall(e *hclsyntax.FunctionCallExpr) (cty.Value, bool) {
	if rendersTemplate(e.Name) && !e.ExpandFinal && len(e.Args) == 2 {
		return m.maskTemplate(e)
	}
	if !slices.Contains(tokenSafeFuncs, e.Name) {
		return cty.NilVal, true
	}
	args, ok := m.maskToLiterals(e.Args...)
	if !ok {
		return cty.NilVal, false
	}
	return m.evalUnmarked(&hclsyntax.FunctionCallExpr{Name: e.Name, Args: args, ExpandFinal: e.ExpandFinal}), true
}

func (m masker) maskTemplate(e *hclsyntax.FunctionCallExpr) (cty.Value, bool) {
	text := e.Args[0]
	if e.Name == "templatefile" {
		text = &hclsyntax.FunctionCallExpr{Name: "file", Args: e.Args[:1]}
	}
	source := m.evalUnmarked(text)
	vars, diags := e.Args[1].Value(m.ctx)
	if diags.HasErrors() || !isPublicCollection(vars) || !isMap(vars.Type()) {
		return cty.NilVal, true
	}
	if source.Type() != cty.String || source.IsNull() {
		return cty.NilVal, true
	}
	masked, ok := m.mask(e.Args[1])
	expr, err := m.exprs.parseTemplate(source.AsString(), inlineTemplate)
	if !ok || err != nil || !masked.CanIterateElements() {
		return cty.NilVal, false
	}
	ctx := &hcl.EvalContext{Variables: vars.AsValueMap(), Functions: m.exprs.module.ctx.Functions}
	return masker{m.exprs, ctx, masked.AsValueMap()}.mask(expr)
}

// withTokens replaces each sensitive or unknown part of value with a mask.Token.
func (m masker) withTokens(value cty.Value) cty.Value {
	return replaceMarked(value, unknownToken, func(marked cty.Value) string {
		if m.exprs.opts.Preview != nil {
			return sensitiveToken
		}
		bare, _ := marked.UnmarkDeep()
		return mask.Token(bare.GoString())
	})
}

// MaskedDiff returns the changed lines of an argument that has sensitive parts in either version of a glyph. It returns
// "" if the whole text must be hidden. unified returns a unified diff without context lines.
func MaskedDiff(old, next *Glyph, attr string, unified func(old, next []byte) string) string {
	from, isOldKnown := old.maskedText(attr)
	to, isNextKnown := next.maskedText(attr)
	if !isOldKnown || !isNextKnown || old.Masked[attr]+next.Masked[attr] == "" {
		return ""
	}
	return mask.Diff(unified([]byte(from.Masked), []byte(to.Masked)), from, to)
}

// ChangedVariables returns the variables that next sets and removes, if the argument is the text of an environment file
// whose names are not sensitive.
func ChangedVariables(old, next *Glyph, attr string) (set, removed []string) {
	from, isOldKnown := old.maskedText(attr)
	to, isNextKnown := next.maskedText(attr)
	if !isNextKnown {
		return nil, nil
	}
	if !isOldKnown {
		from.Masked = ""
	}
	return mask.ChangedVariables(from, to)
}

// maskedText returns a string argument in clear and masked form. It returns false if the whole value must stay hidden.
func (g *Glyph) maskedText(attr string) (mask.Text, bool) {
	text, isText := g.Attrs[attr].(string)
	masked, isKnown := g.Masked[attr]
	if !slices.Contains(g.Secret, attr) {
		masked, isKnown = text, true
	}
	return mask.Text{Clear: text, Masked: masked}, isText && isKnown && g.Attrs["sensitive"] != true
}
