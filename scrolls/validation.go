package scrolls

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

// runLateValidations runs the variable validations that refer to locals, modules or data.
func (r *variableReader) runLateValidations() { r.runValidations(true) }

const invalidVariable = "Variable is not valid"

// runValidations validates the current module's variables. It then makes the refused values unknown, so that they cause
// no further errors.
func (r *variableReader) runValidations(late bool) {
	var refused []string
	for _, v := range r.exprs.module.variables {
		refused = append(refused, r.validateVariable(v, late)...)
	}
	if len(refused) == 0 {
		return
	}
	values := r.exprs.module.ctx.Variables["var"].AsValueMap()
	for _, name := range refused {
		if value, ok := values[name]; ok {
			values[name] = cty.UnknownVal(value.Type())
		}
	}
	r.exprs.module.ctx.Variables["var"] = cty.ObjectVal(values)
}

// validateVariable runs a variable's validation blocks. If late is set, it runs those that refer to locals, modules or
// data, and otherwise the rest. It returns the variables in the conditions that are false.
func (r *variableReader) validateVariable(v *variable, late bool) (refused []string) {
	var wrong []string
	for _, block := range v.validations {
		condition, message := block.Body.Attributes["condition"], block.Body.Attributes["error_message"]
		if condition == nil || message == nil || late != (usesComputedNames(condition.Expr) || usesComputedNames(message.Expr)) {
			continue
		}
		if !r.exprs.evalCondition(condition.Expr).RawEquals(cty.False) {
			continue
		}
		for _, reference := range condition.Expr.Variables() {
			if root, name := splitReference(reference); root == "var" {
				refused = append(refused, name)
			}
		}
		if detail, ok := r.validationMessage(v, block, message.Expr); ok {
			wrong = append(wrong, detail)
		}
	}
	if len(wrong) == 0 {
		return refused
	}
	at := v.block.DefRange()
	if v.call != nil {
		at = v.call.DefRange()
	}
	r.log.fail(invalidVariable, strings.Join(wrong, "\n\n"), at)
	return refused
}

// usesComputedNames reports whether expr refers to locals, modules or data.
func usesComputedNames(expr hcl.Expression) bool {
	return slices.ContainsFunc(expr.Variables(), func(t hcl.Traversal) bool { return slices.Contains([]string{"local", "scroll", "data"}, t.RootName()) })
}

func (r *variableReader) validationMessage(v *variable, block *hclsyntax.Block, expr hcl.Expression) (string, bool) {
	text, ok := r.exprs.eval(expr, r.exprs.ctx)
	if !ok {
		return "", false
	}
	detail := errorMessage(text)
	switch {
	case detail == "":
		detail = fmt.Sprintf("The variable %q does not meet its condition at %s.", v.name, fileAndLine(block))
	case v.call != nil:
		detail += fmt.Sprintf(" The condition stands at %s.", fileAndLine(block))
	}
	if text.IsMarked() {
		detail += sensitiveMessage
	}
	return detail, true
}

const sensitiveMessage = " The message for it is sensitive, and not shown."

// evalCondition evaluates the condition of a validation or precondition. The result is unknown after an error.
func (e *evaluator) evalCondition(expr hclsyntax.Expression) cty.Value {
	value, ok := e.eval(expr, e.ctx)
	if !ok || !value.IsKnown() {
		return cty.UnknownVal(cty.Bool)
	}
	value, _ = value.Unmark()
	is, err := convert.Convert(value, cty.Bool)
	if err != nil || is.IsNull() {
		e.log.fail("Wrong type of value", fmt.Sprintf("A condition is true or false; %s is given.", describeValue(value)), expr.Range())
		return cty.UnknownVal(cty.Bool)
	}
	return is
}

// errorMessage returns the value of an error_message, or "" if it is sensitive or not a known string.
func errorMessage(text cty.Value) string {
	isText := !text.IsNull() && text.IsKnown() && text.Type() == cty.String
	if !isText || text.IsMarked() {
		return ""
	}
	return strings.TrimSpace(text.AsString()) // a heredoc ends in a newline
}

func fileAndLine(block *hclsyntax.Block) string {
	return fmt.Sprintf("%s:%d", block.DefRange().Filename, block.DefRange().Start.Line)
}
