package scrolls

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/othertools"
)

// referenceIn returns the reference that an expression consists of, like var.port, or "".
func referenceIn(expr hclsyntax.Expression) string {
	switch e := expr.(type) {
	case *hclsyntax.ParenthesesExpr:
		return referenceIn(e.Expression)
	case *hclsyntax.ScopeTraversalExpr:
		return formatReference(e.Traversal)
	}
	return ""
}

// factOf returns the fact that an expression consists of, like "os.id" for host.os.id, or "".
func factOf(expr hclsyntax.Expression) string {
	if fact, isFact := strings.CutPrefix(referenceIn(expr), "host."); isFact {
		return fact
	}
	return ""
}

// respelled returns golem's spelling of a value that is compared with a fact, or "" if the value needs no other.
func respelled(fact string, actual, compared cty.Value) string {
	if fact == "" || compared.Type() != cty.String || !compared.IsKnown() {
		return ""
	}
	own := ""
	if actual.Type() == cty.String && actual.IsKnown() {
		own = actual.AsString()
	}
	return othertools.FactValue(fact, own, compared.AsString())
}

// spellingAdvice words the warning about a fact that is compared with another tool's spelling of its value.
func (j *comparisonJudge) spellingAdvice(c comparison, s sides, given cty.Value, meant string) verdict {
	v := verdict{
		what: fmt.Sprintf("%s is never %s: golem spells that %q", referenceIn(c.subject), quoteBriefly(given.AsString()), meant),
		cure: j.corrected(c, s),
		// CentOS Stream has "9" where AlmaLinux has "9.4", and one scroll may serve both.
		isDoubtful: factOf(c.subject) == "os.version_id" && j.osID != "debian" && j.osID != "ubuntu",
	}
	if v.cure == "" {
		v.cure, v.where = strconv.Quote(meant), "instead"
	}
	return v
}

// typeAdvice words the warning about a text that is compared with a number or a bool. It shows no value but the
// comparison's own constants, and not even those beside a sensitive value.
func (j *comparisonJudge) typeAdvice(c comparison, s sides, other cty.Value) verdict {
	subject := cmp.Or(referenceIn(c.subject), "the value")
	problem := fmt.Sprintf("%s is %s, so it never equals %s", subject, describeType(s.subject.Type()), describeType(other.Type()))
	if v := j.untypedVariable(c.subject, s.subject, other.Type()); v != nil {
		return verdict{
			what: problem + "; a variable without a type takes --var and GOLEM_VAR_ as a string",
			cure: "type = " + other.Type().FriendlyName(), where: fmt.Sprintf("in variable %q", v.name),
		}
	}
	if line := j.corrected(c, s); line != "" && !s.isSecret {
		return verdict{what: problem, cure: line}
	}
	return verdict{
		what: problem, cure: fmt.Sprintf("to%s(%s)", other.Type().FriendlyName(), cmp.Or(referenceIn(c.subject), "…")),
		where: fmt.Sprintf("in place of %s, or compare it with %s", subject, describeType(s.subject.Type())),
	}
}

// untypedVariable returns the root's variable that expr consists of, if that has a string only for lack of the given type.
func (j *comparisonJudge) untypedVariable(expr hclsyntax.Expression, value cty.Value, wanted cty.Type) *variable {
	name, isVariable := strings.CutPrefix(referenceIn(expr), "var.")
	v := j.variable(name)
	if !isVariable || j.isTemplate || v == nil {
		return nil
	}
	if v.hasType() || v.call != nil || value.Type() != cty.String {
		return nil
	}
	if attr := v.block.Body.Attributes["default"]; attr != nil {
		fallback, _ := attr.Expr.Value(nil) // the variable's reader reports an error
		if !fallback.IsNull() && fallback.Type() != wanted {
			return nil
		}
	}
	return v
}

// corrected rewrites a comparison so that it can be true: `host.os.version_id == 12` becomes `host.os.version_id == "12"`.
// The result is "" if the subject is no plain reference, or if a constant has no form that the subject can equal.
func (j *comparisonJudge) corrected(c comparison, s sides) string {
	subject, constants := referenceIn(c.subject), []hclsyntax.Expression{c.other}
	if list, ok := c.other.(*hclsyntax.TupleConsExpr); ok {
		constants = list.Exprs
	}
	if subject == "" {
		return ""
	}
	var texts []string
	for _, constant := range constants {
		text := j.correctedConstant(factOf(c.subject), s.subject, constant)
		if text == "" {
			return ""
		}
		texts = append(texts, text)
	}
	if c.operator == "contains" {
		return fmt.Sprintf("contains([%s], %s)", strings.Join(texts, ", "), subject)
	}
	return subject + " " + c.operator + " " + texts[0]
}

// correctedConstant returns a constant as HCL, in the type and the spelling of subject, or "".
func (j *comparisonJudge) correctedConstant(fact string, subject cty.Value, constant hcl.Expression) string {
	value, diags := constant.Value(nil)
	if diags.HasErrors() || value.IsNull() || !value.Type().IsPrimitiveType() {
		return ""
	}
	if meant := respelled(fact, subject, value); meant != "" {
		return strconv.Quote(meant)
	}
	_, isLiteral := constant.(*hclsyntax.LiteralValueExpr)
	if at := constant.Range(); isLiteral && subject.Type() == cty.String && at.CanSliceBytes(j.source) {
		return strconv.Quote(string(at.SliceBytes(j.source))) // 24.10 must keep its zero
	}
	if meant := convertedLike(subject, value); meant != cty.NilVal && numbersInRange(meant) {
		return formatValue(meant)
	}
	return ""
}
