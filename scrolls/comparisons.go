package scrolls

import (
	"iter"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

// HCL converts no types for ==, != and contains, so "12" == 12 is false. This file finds the comparisons that cannot
// hold, by evaluating their sides once more, and comparison_advice.go words the warning (docs/design/language.md).

// maxComparisonTries limits how many elements of the enclosing loops are tried for one comparison.
const maxComparisonTries = 200

// A comparison is ==, != or a call of contains.
type comparison struct {
	at       hcl.Range
	operator string // "==", "!=" or "contains"
	// subject is the side that varies, like host.arch. other is the second side, or the list of contains.
	subject, other hclsyntax.Expression
}

// asComparison returns the comparison that a node is, if any.
func asComparison(node hclsyntax.Node) (c comparison, ok bool) {
	switch n := node.(type) {
	case *equality:
		c = comparison{n.Range(), "==", n.LHS, n.RHS}
		if n.Op == hclsyntax.OpNotEqual {
			c.operator = "!="
		}
		if len(n.LHS.Variables()) == 0 || factOf(n.RHS) != "" {
			c.subject, c.other = n.RHS, n.LHS
		}
		return c, !isNullLiteral(c.other) // a test for null gets no verdict, so each instance would try it again
	case *hclsyntax.FunctionCallExpr:
		if n.Name == "contains" && len(n.Args) == 2 && !n.ExpandFinal {
			return comparison{n.Range(), "contains", n.Args[1], n.Args[0]}, true
		}
	}
	return c, false
}

func isNullLiteral(expr hclsyntax.Expression) bool {
	literal, ok := expr.(*hclsyntax.LiteralValueExpr)
	return ok && literal.Val.IsNull()
}

// sides holds the values of one evaluation of a comparison, without their marks.
type sides struct {
	subject  cty.Value
	others   []cty.Value // the second side, or the members of the list
	isSecret bool
}

// evaluate returns the sides of c. ok is false if they have errors, or if the subject is null or no primitive value.
func (c comparison) evaluate(ctx *hcl.EvalContext) (s sides, ok bool) {
	subject, subjectDiags := c.subject.Value(ctx)
	other, otherDiags := c.other.Value(ctx)
	mayGetVerdict := !subject.IsNull() && (subject.Type().IsPrimitiveType() || c.hasLiteralCollection())
	if subjectDiags.HasErrors() || otherDiags.HasErrors() || !mayGetVerdict {
		return s, false
	}
	s.isSecret = subject.ContainsMarked() || other.ContainsMarked()
	s.subject, _ = subject.UnmarkDeep()
	other, _ = other.UnmarkDeep()
	switch t := other.Type(); {
	case c.operator != "contains":
		s.others = []cty.Value{other}
	case !other.IsNull() && other.IsKnown() && isList(t):
		s.others = other.AsValueSlice()
	}
	s.others = slices.DeleteFunc(s.others, cty.Value.IsNull)
	return s, s.subject.Type().IsPrimitiveType() && len(s.others) > 0
}

func isList(t cty.Type) bool { return t.IsTupleType() || t.IsListType() || t.IsSetType() }

// isMismatch reports whether one of two values is a text, and the other a number or a bool.
func isMismatch(a, b cty.Value) bool {
	return b.Type().IsPrimitiveType() && (a.Type() == cty.String) != (b.Type() == cty.String)
}

// convertedLike returns value in the type of model, or cty.NilVal if it has no such form.
func convertedLike(model, value cty.Value) cty.Value {
	if value.Type() == cty.Number && !numbersInRange(cty.UnknownAsNull(value)) {
		return cty.NilVal
	}
	converted, err := convert.Convert(value, model.Type())
	if err != nil || !converted.IsKnown() {
		return cty.NilVal
	}
	return converted
}

// A comparisonSite is a comparison in one instance of a module.
type comparisonSite struct {
	module *scope
	at     hcl.Range
}

// A verdict says why a comparison does not hold. It is zero if the comparison can hold.
type verdict struct {
	what, cure, where string // as in Mistake
	// isDoubtful is true if the comparison may hold on another host, or with other variables.
	isDoubtful bool
}

// A judgedSite has the verdict on a comparison, and the expressions that have evaluated the comparison.
type judgedSite struct {
	verdict
	origins []origin
}

// A comparisonLog has the verdict on each comparison of a load. It is zero if the comparison could hold at least once. So a
// comparison in a loop over values of mixed types gets no warning.
type comparisonLog map[comparisonSite]judgedSite

// warn records the warnings. Call it when the load has evaluated all expressions.
func (all comparisonLog) warn(log *problemLog) {
	for site, v := range all {
		if v.what != "" {
			log.warnOf(Mistake{At: site.at, Summary: "Comparison cannot hold", What: v.what, Cure: v.cure, Where: v.where}, !v.isDoubtful, v.origins...)
		}
	}
}

// A comparisonJudge judges the comparisons of one expression.
type comparisonJudge struct {
	module *scope
	osID   any // the fact os.id
	// isTemplate is true for a template, whose variables have no declared types.
	isTemplate  bool
	source      []byte // of the expression's file
	comparisons []comparison
	loops       []*hclsyntax.ForExpr // outer loops first
}

// judgeComparisons adds the comparisons in an expression to e.comparisons. template is the source of a template, and
// nil for an expression of the scroll. Warnings name the file shown.
func (e *evaluator) judgeComparisons(expr hcl.Expression, ctx *hcl.EvalContext, shown string, template []byte) {
	node, isSyntax := expr.(hclsyntax.Node)
	if !isSyntax {
		return
	}
	system, _ := e.opts.Facts["os"].(map[string]any)
	j := comparisonJudge{module: e.module, osID: system["id"], isTemplate: template != nil, source: template}
	_ = hclsyntax.VisitAll(node, func(n hclsyntax.Node) hcl.Diagnostics {
		if c, ok := asComparison(n); ok {
			j.comparisons = append(j.comparisons, c)
		} else if loop, ok := n.(*forLoop); ok {
			j.loops = append(j.loops, loop.ForExpr)
		}
		return nil
	})
	if file := e.files.byName[shown]; file != nil && !j.isTemplate {
		j.source = file.Bytes
	}
	for _, c := range j.comparisons {
		site := comparisonSite{e.module, c.at}
		site.at.Filename = shown
		known, isKnown := e.comparisons[site]
		if isKnown && known.what == "" {
			continue
		}
		pure := withoutFunctions(ctx) // a function that reads a file would record that input again
		pure.Functions = e.pure
		if v, isJudged := j.judge(c, pure); isJudged {
			if from := (origin{module: e.module, at: e.current}); v.what != "" && !slices.Contains(known.origins, from) {
				known.origins = append(known.origins, from)
			}
			e.comparisons[site] = judgedSite{v, known.origins}
		}
	}
}

// judge returns the verdict on a comparison. isJudged is false if the comparison could not be evaluated.
func (j *comparisonJudge) judge(c comparison, ctx *hcl.EvalContext) (v verdict, isJudged bool) {
	loops := slices.DeleteFunc(slices.Clone(j.loops), func(loop *hclsyntax.ForExpr) bool {
		return !loop.Range().ContainsOffset(c.at.Start.Byte) || loop.CollExpr.Range().ContainsOffset(c.at.Start.Byte)
	})
	tries := 0
	for inner := range loopContexts(loops, ctx) {
		if s, ok := c.evaluate(inner); ok {
			v, isJudged = j.whyNeverHolds(c, s, loops, inner), true
		} else if s.isCollection(c) {
			v, isJudged = j.whyCollectionDiffers(c, s), true
		}
		if tries++; (isJudged && v.what == "") || tries == maxComparisonTries {
			break
		}
	}
	return v, isJudged
}

// loopContexts yields a context for each combination of the elements of nested loops.
func loopContexts(loops []*hclsyntax.ForExpr, ctx *hcl.EvalContext) iter.Seq[*hcl.EvalContext] {
	return func(yield func(*hcl.EvalContext) bool) {
		if len(loops) == 0 {
			yield(ctx)
			return
		}
		collection, diags := loops[0].CollExpr.Value(ctx)
		collection, marks := collection.Unmark()
		hasElements := !diags.HasErrors() && collection.IsKnown() && !collection.IsNull()
		if !hasElements || !collection.CanIterateElements() {
			return
		}
		for key, value := range collection.Elements() {
			child := ctx.NewChild()
			child.Variables = map[string]cty.Value{loops[0].KeyVar: key.WithMarks(marks), loops[0].ValVar: value.WithMarks(marks)}
			for inner := range loopContexts(loops[1:], child) {
				if !yield(inner) {
					return
				}
			}
		}
	}
}

// whyNeverHolds returns the verdict on one evaluation of a comparison. loops are those around the comparison.
func (j *comparisonJudge) whyNeverHolds(c comparison, s sides, loops []*hclsyntax.ForExpr, ctx *hcl.EvalContext) verdict {
	if isTypeTest := len(c.other.Variables()) > 0 && sameReferences(c.subject, c.other); isTypeTest { // like x == tostring(x)
		return verdict{}
	}
	hasOpenType := j.hasOpenType(c.subject) || j.hasOpenType(c.other) ||
		slices.ContainsFunc(loops, func(loop *hclsyntax.ForExpr) bool { return j.hasOpenType(loop.CollExpr) })
	mayHold := hasOpenType || slices.ContainsFunc(s.others, func(other cty.Value) bool { return !isMismatch(s.subject, other) })
	for _, other := range s.others {
		if meant := respelled(factOf(c.subject), s.subject, other); meant != "" && !s.isSecret {
			if !j.alsoCompares(c, cty.StringVal(meant), ctx) {
				return j.spellingAdvice(c, s, other, meant)
			}
			continue
		}
		if !isMismatch(s.subject, other) {
			continue
		}
		meant := convertedLike(s.subject, other)
		if meant != cty.NilVal && j.alsoCompares(c, meant, ctx) {
			continue
		}
		if failsByTypeAlone := meant != cty.NilVal && meant.RawEquals(s.subject); failsByTypeAlone || !mayHold {
			v := j.typeAdvice(c, s, other)
			v.isDoubtful = !failsByTypeAlone && (j.mayChangeType(c.subject, meant) || j.mayChangeType(c.other, meant))
			return v
		}
	}
	return verdict{}
}

// mayChangeType reports whether other variables may give expr another type, as "auto" does to an untyped variable whose default
// is 4. A computed value counts only if the comparison's other side has no form in its type, so that meant is cty.NilVal.
func (j *comparisonJudge) mayChangeType(expr hcl.Expression, meant cty.Value) bool {
	return slices.ContainsFunc(expr.Variables(), func(reference hcl.Traversal) bool {
		root, name := splitReference(reference)
		if v := j.variable(name); root == "var" && v != nil {
			return v.typ.HasDynamicTypes()
		}
		return root != "host" && root != "data" && meant == cty.NilVal
	})
}

// alsoCompares reports whether the expression compares the subject of c with value too, as in x == true || x == "true".
func (j *comparisonJudge) alsoCompares(c comparison, value cty.Value, ctx *hcl.EvalContext) bool {
	return slices.ContainsFunc(j.comparisons, func(sibling comparison) bool {
		if !sameReferences(sibling.subject, c.subject) {
			return false
		}
		s, ok := sibling.evaluate(ctx)
		return ok && slices.ContainsFunc(s.others, value.RawEquals)
	})
}

func sameReferences(a, b hcl.Expression) bool {
	return slices.EqualFunc(a.Variables(), b.Variables(), func(x, y hcl.Traversal) bool { return formatReference(x) == formatReference(y) })
}

// hasOpenType reports whether the author may expect values of several types in expr, like false or "auto".
func (j *comparisonJudge) hasOpenType(expr hcl.Expression) bool {
	isForOthers := j.module.parent != nil
	return slices.ContainsFunc(expr.Variables(), func(reference hcl.Traversal) bool {
		root, name := splitReference(reference)
		switch v := j.variable(name); {
		case j.isTemplate:
			return true
		case root == "var" && v != nil:
			return v.typ.HasDynamicTypes() && (isForOthers || v.hasType())
		}
		return isForOthers && root != "host" && root != "data"
	})
}

// variable returns the current module's variable of a name, or nil.
func (j *comparisonJudge) variable(name string) *variable {
	if i := slices.IndexFunc(j.module.variables, func(v *variable) bool { return v.name == name }); i >= 0 {
		return j.module.variables[i]
	}
	return nil
}
