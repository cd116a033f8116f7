package scrolls

import (
	"fmt"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// In HCL, brackets make a tuple and braces an object. So a list, a set or a map never equals a literal, even an empty one.

// isCollection reports whether c compares a value that has elements with a literal in brackets or braces.
func (s sides) isCollection(c comparison) bool {
	return c.hasLiteralCollection() && len(s.others) == 1 && s.subject.CanIterateElements()
}

// hasLiteralCollection reports whether c is an == or != with a literal in brackets or braces.
func (c comparison) hasLiteralCollection() bool {
	switch c.other.(type) {
	case *hclsyntax.TupleConsExpr, *hclsyntax.ObjectConsExpr:
		return c.operator != "contains"
	}
	return false
}

// whyCollectionDiffers returns the verdict on a list, a set or a map that is compared with a literal.
func (j *comparisonJudge) whyCollectionDiffers(c comparison, s sides) verdict {
	t, literal := s.subject.Type(), s.others[0]
	if !t.IsCollectionType() {
		return verdict{}
	}
	if meant := convertedLike(s.subject, literal); j.hasOpenType(c.subject) && (meant == cty.NilVal || !meant.RawEquals(s.subject)) {
		return verdict{}
	}
	sort, marks := "list", "brackets"
	if t.IsSetType() {
		sort = "set"
	} else if t.IsMapType() {
		sort, marks = "map", "braces"
	}
	subject, operand := "the value", "…"
	if reference := referenceIn(c.subject); reference != "" {
		subject, operand = reference, reference
	}
	problem := fmt.Sprintf("%s is a %s, so it never equals a literal in %s", subject, sort, marks)
	if literal.LengthInt() == 0 {
		return verdict{what: problem, cure: fmt.Sprintf("length(%s) %s 0", operand, c.operator)}
	}
	return verdict{what: problem, cure: "to" + sort + "(…)", where: "around the literal"}
}
