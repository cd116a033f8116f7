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

// validateLate holds variables to the conditions that see locals and modules.
func (l *loader) validateLate() {
	for _, v := range l.in.variables {
		l.validate(v, true)
	}
}

// validationArguments are what a validation block holds.
var validationArguments = []string{"condition", "error_message"}

// checkValidation refuses what a validation or a precondition cannot hold.
func (l *loader) checkValidation(block *hclsyntax.Block) {
	l.noLabel(block, "A "+block.Type+" block has no label.")
	l.noBlocks(block.Body, "A "+block.Type+" has no blocks in it.")
	for _, arg := range sortedAttrs(block.Body) {
		if !slices.Contains(validationArguments, arg) {
			l.fail("Unsupported argument", fmt.Sprintf("A %s has no argument %q.%s", block.Type, arg, insteadOf(arg, validationArguments)), block.Body.Attributes[arg].NameRange)
		}
	}
	if block.Body.Attributes["condition"] == nil || block.Body.Attributes["error_message"] == nil {
		l.fail("Missing argument", "A "+block.Type+" block needs condition and error_message.", block.DefRange())
	}
}

// validate runs a variable's validation blocks: those that refer to variables alone, or,
// late, the others, once locals and modules have their values.
func (l *loader) validate(v *variable, late bool) {
	var wrong []string
	for _, block := range v.conditions {
		condition, message := block.Body.Attributes["condition"], block.Body.Attributes["error_message"]
		if condition == nil || message == nil || late != (needsNames(condition.Expr) || needsNames(message.Expr)) {
			continue
		}
		if !l.condition(condition.Expr).RawEquals(cty.False) {
			continue
		}
		if detail, ok := l.validationMessage(v, block, message.Expr); ok {
			wrong = append(wrong, detail)
		}
	}
	if len(wrong) == 0 {
		return
	}
	at := v.block.DefRange()
	if v.call != nil {
		at = v.call.DefRange()
	}
	l.fail("Variable is not valid", strings.Join(wrong, "\n\n"), at)
}

// needsNames says whether an expression refers to locals or modules.
func needsNames(expr hcl.Expression) bool {
	return slices.ContainsFunc(expr.Variables(), func(t hcl.Traversal) bool { return slices.Contains([]string{"local", "scroll", "data"}, t.RootName()) })
}

// validationMessage is what a validation block says of a value that does not hold.
func (l *loader) validationMessage(v *variable, block *hclsyntax.Block, expr hcl.Expression) (string, bool) {
	text, ok := l.value(expr, l.ctx)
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

// condition evaluates the condition of a validation or a precondition: true, false, or unknown, as it is after a mistake.
func (l *loader) condition(expr hclsyntax.Expression) cty.Value {
	value, ok := l.value(expr, l.ctx)
	if !ok || !value.IsKnown() {
		return cty.UnknownVal(cty.Bool)
	}
	value, _ = value.Unmark()
	is, err := convert.Convert(value, cty.Bool)
	if err != nil || is.IsNull() {
		l.fail("Wrong type of value", fmt.Sprintf("A condition is true or false; %s is given.", whatIs(value)), expr.Range())
		return cty.UnknownVal(cty.Bool)
	}
	return is
}

// errorMessage returns the value of an error_message; "" if it is no text that can be shown.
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
