package scrolls

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

// An instance is one repetition of a block: there is one for each for_each key, or a single one without for_each.
type instance struct {
	key    string
	hasKey bool // the block has a for_each
	ctx    *hcl.EvalContext
	// isDisabled is set if the instance's when is false.
	isDisabled bool
	uses       []OutputUse // module outputs that the block's for_each and when use
}

// instances evaluates a block's for_each and when. It returns nil if for_each is empty or unknown. If an error is the cause,
// it returns one instance with an unknown each, so that the errors in the block are found too.
func (e *evaluator) instances(block *hclsyntax.Block) []instance {
	all := []instance{{ctx: e.ctx}}
	if attr := block.Body.Attributes["for_each"]; attr != nil {
		before, unknownBefore := len(e.log.diags), e.unknown.forEachCount
		all = e.evalForEach(attr)
		hasError := e.log.diags[before:].HasErrors() || (e.unknown.followsError && e.unknown.forEachCount > unknownBefore)
		if hasError && !e.budget.isOverLimit {
			e.log.goOnAfterErrors()
			ctx := e.ctx.NewChild()
			ctx.Variables = map[string]cty.Value{"each": eachValue(cty.UnknownVal(cty.String), cty.DynamicVal)}
			all = []instance{{key: "…", hasKey: true, ctx: ctx}}
		}
	}
	e.traceInstances(block, all)
	when := block.Body.Attributes["when"]
	if when == nil {
		return all
	}
	for i := range all {
		all[i].isDisabled = !e.evalWhen(when, all[i].ctx)
	}
	return all
}

// evalForEach evaluates for_each, which takes a map, an object or a set of strings. It returns the instances sorted by
// key. Keys appear in output, so they must be printable and not sensitive.
func (e *evaluator) evalForEach(attr *hclsyntax.Attribute) []instance {
	wrong := func(format string, args ...any) []instance {
		e.log.fail("for_each cannot be used", fmt.Sprintf(format, args...), attr.Expr.Range())
		return nil
	}
	value, ok := e.eval(attr.Expr, e.ctx)
	if !ok {
		return nil
	}
	mayLackKeys := !value.IsKnown() || value.Type().IsSetType()
	if mayLackKeys && e.recordIfUnknown(value, attr.Expr) {
		e.unknown.forEachCount++
		return nil
	}
	value, marks := value.Unmark()
	if len(marks) > 0 && !isOnlyWithheld(marks) {
		return wrong("%sIts keys are part of names that are shown everywhere, and cannot be sensitive. Where only the values are to be hidden, mark those: { for k, v in … : k => sensitive(v) }.", describeSecretRefs(attr.Expr, e.ctx))
	}
	t := value.Type()
	switch {
	case value.IsNull():
		return wrong("It is null. Where nothing is to be declared, give an empty map, {}.")
	case !value.IsKnown():
		return wrong("It is not known.")
	case t.IsTupleType() || t.IsListType():
		return wrong("It is a list, which has no keys that stay when it changes. Make it a map, or a set:\n  for_each = toset(%s)", e.files.shownSource(attr.Expr))
	case t.IsSetType() && t.ElementType() != cty.String && value.LengthInt() > 0, !t.IsSetType() && !t.IsMapType() && !t.IsObjectType():
		return wrong("It must be a map, an object or a set of strings, but it is %s.", describeType(t))
	}
	if !e.budget.countDeclared(value.LengthInt(), attr.Expr.Range()) {
		return nil
	}
	var all []instance
	for it := value.ElementIterator(); it.Next(); {
		k, v := it.Element()
		switch {
		case k.IsNull():
			return wrong("One of its keys is null. compact(…) leaves null and empty texts out of a list.")
		case !k.IsKnown():
			return wrong("One of its keys is not known.")
		case strings.ContainsFunc(k.AsString(), func(r rune) bool { return !unicode.IsPrint(r) }):
			return wrong("Its key %q holds what is not printable, and keys are shown everywhere.", k.AsString())
		case k.AsString() == "":
			return wrong("One of its keys is empty.")
		}
		ctx := e.ctx.NewChild()
		ctx.Variables = map[string]cty.Value{"each": eachValue(k.WithMarks(marks), v.WithMarks(marks))}
		all = append(all, instance{key: k.AsString(), hasKey: true, ctx: ctx})
	}
	slices.SortFunc(all, func(a, b instance) int { return strings.Compare(a.key, b.key) })
	return all
}

func eachValue(key, value cty.Value) cty.Value {
	return cty.ObjectVal(map[string]cty.Value{"key": key, "value": value})
}

// evalWhen evaluates a when argument. It returns true if the value is unknown or invalid.
func (e *evaluator) evalWhen(attr *hclsyntax.Attribute, ctx *hcl.EvalContext) bool {
	value, ok := e.evalPublic(attr.Expr, ctx)
	if !ok || e.recordIfUnknown(value, attr.Expr) {
		return true // the error or the unread data is already recorded
	}
	if value.IsMarked() {
		e.log.fail("when is sensitive", describeSecretRefs(attr.Expr, ctx)+"Whether something is declared is shown everywhere, so it cannot depend on a sensitive value. Where it gives nothing away, say nonsensitive(…).", attr.Expr.Range())
		return true
	}
	is, err := convert.Convert(value, cty.Bool)
	if err != nil || is.IsNull() || !is.IsKnown() {
		e.log.fail("Wrong type of value", fmt.Sprintf("when is true or false; %s is given.", describeValue(value)), attr.Expr.Range())
		return true
	}
	return is.True()
}

// describeSecretRefs returns a sentence that names the sensitive references in expr, or "".
func describeSecretRefs(expr hcl.Expression, ctx *hcl.EvalContext) string {
	var names []string
	for _, traversal := range expr.Variables() {
		value, diags := traversal.TraverseAbs(ctx)
		if !diags.HasErrors() && value.ContainsMarked() {
			names = append(names, formatReference(traversal))
		}
	}
	slices.Sort(names)
	switch names = slices.Compact(names); len(names) {
	case 0:
		return ""
	case 1:
		return names[0] + " is sensitive. "
	}
	return strings.Join(names, ", ") + " are sensitive. "
}
