package scrolls

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// A problemLog collects the errors and warnings of a load.
type problemLog struct {
	unknown *unknownValues

	diags    hcl.Diagnostics
	warnings map[PlacedProblem]bool
	mistakes map[PlacedProblem]*loggedMistake // by their warnings
}

func newProblemLog(unknown *unknownValues) *problemLog {
	return &problemLog{unknown: unknown, warnings: map[PlacedProblem]bool{}, mistakes: map[PlacedProblem]*loggedMistake{}}
}

// fail records an error, unless it is about a value that is unknown under Options.Offline, or after an error.
func (p *problemLog) fail(summary, detail string, at hcl.Range) {
	if p.unknown.excusedExprs[at] {
		p.unknown.reasons = append(p.unknown.reasons, offlineReason)
		return
	}
	p.diags = append(p.diags, &hcl.Diagnostic{Severity: hcl.DiagError, Summary: summary, Detail: detail, Subject: &at})
}

// goOnAfterErrors lets the load go on with unknown values in place of those that had errors, if there were any. An error
// about such a value is then dropped, as for data that could not be read.
func (p *problemLog) goOnAfterErrors() {
	if u := p.unknown; !u.followsError && p.diags.HasErrors() {
		u.followsError, u.readErrors["scroll"] = true, "it has errors"
	}
}

// failConflict records an error about two conflicting declarations, with both positions.
func (p *problemLog) failConflict(at, also Place, summary, detail string) {
	problem := PlacedProblem{At: at, Also: &also, Problem: Problem{Summary: summary, Detail: detail}}
	p.diags = append(p.diags, problem.diagnostics()...)
}

// warn records a warning, once. It gets no snippet: a value that nothing reads is never marked as sensitive, so its
// line may have a secret that golem cannot recognize.
func (p *problemLog) warn(summary, detail string, at hcl.Range) {
	p.warnings[PlacedProblem{Problem: Problem{Summary: summary, Detail: detail}, At: at, NoSnippet: true}] = true
}

// sortedWarnings returns the warnings in source order.
func (p *problemLog) sortedWarnings() []PlacedProblem {
	return slices.SortedFunc(maps.Keys(p.warnings), func(a, b PlacedProblem) int {
		return cmp.Or(strings.Compare(a.At.Filename, b.At.Filename), a.At.Start.Byte-b.At.Start.Byte, strings.Compare(a.Detail, b.Detail))
	})
}

// report returns the errors without their repetitions. files has the sources for their snippets.
func (p *problemLog) report(files map[string]*hcl.File) *Diagnostics {
	return &Diagnostics{All: dropRepeatedErrors(p.diags), Files: files}
}

// requireLabel returns a block's label. It records an error unless there is exactly one, and it is not empty.
func (p *problemLog) requireLabel(block *hclsyntax.Block) (string, bool) {
	switch {
	case len(block.Labels) == 0:
		p.fail("Label is missing", fmt.Sprintf("A %s block has one label: %s \"…\" { }.", block.Type, block.Type), block.DefRange())
		return "", false
	case len(block.Labels) > 1:
		p.fail("Too many labels", fmt.Sprintf("A %s block has one label.", block.Type), block.LabelRanges[1])
		return "", false
	case block.Labels[0] == "":
		p.fail("Label is empty", fmt.Sprintf("A %s block's label must say something.", block.Type), block.LabelRanges[0])
		return "", false
	}
	return block.Labels[0], true
}

func (p *problemLog) rejectLabels(block *hclsyntax.Block, detail string) {
	if len(block.Labels) > 0 {
		p.fail("Too many labels", detail, block.LabelRanges[0])
	}
}

func (p *problemLog) rejectBlocks(body *hclsyntax.Body, detail string) {
	for _, inner := range body.Blocks {
		p.fail("Unsupported block type", detail, inner.DefRange())
	}
}

// literalBool reads an argument that must be a constant bool. After an error it returns fallback.
func (p *problemLog) literalBool(attr *hclsyntax.Attribute, fallback bool) bool {
	value, diags := attr.Expr.Value(nil)
	if diags.HasErrors() || value.IsNull() || value.Type() != cty.Bool {
		p.fail("Wrong type of value", fmt.Sprintf("%q is true or false, written out.", attr.Name), attr.Expr.Range())
		return fallback
	}
	return value.True()
}

// checkDescription rejects a description that is not a constant string. Nothing else evaluates it.
func (p *problemLog) checkDescription(attr *hclsyntax.Attribute) {
	value, diags := attr.Expr.Value(nil)
	if diags.HasErrors() || value.IsNull() || value.Type() != cty.String {
		p.fail("Wrong type of value", `"description" is a text, written out.`, attr.Expr.Range())
	}
}

var validationArguments = []string{"condition", "error_message"}

// checkValidation checks the structure of a validation or precondition block.
func (p *problemLog) checkValidation(block *hclsyntax.Block) {
	p.rejectLabels(block, "A "+block.Type+" block has no label.")
	p.rejectBlocks(block.Body, "A "+block.Type+" has no blocks in it.")
	for _, arg := range sortedAttrs(block.Body) {
		if !slices.Contains(validationArguments, arg) {
			p.fail("Unsupported argument", fmt.Sprintf("A %s has no argument %q.%s", block.Type, arg, suggestArgument(arg, validationArguments)), block.Body.Attributes[arg].NameRange)
		}
	}
	if block.Body.Attributes["condition"] == nil || block.Body.Attributes["error_message"] == nil {
		p.fail("Missing argument", "A "+block.Type+" block needs condition and error_message.", block.DefRange())
	}
}
