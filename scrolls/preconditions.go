package scrolls

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// withPreconditions checks the precondition blocks in body and, unless one fails, calls read to load the leaves. If a
// condition needs data that could not be read, it marks those leaves as impossible to plan.
func (l *loader) withPreconditions(body *hclsyntax.Body, read func()) {
	diags, unknowns, leaves := len(l.diags), len(l.unknownReasons), len(l.result.Leaves)
	for _, block := range body.Blocks {
		if block.Type == "precondition" {
			l.checkPrecondition(block)
		}
	}
	if l.diags[diags:].HasErrors() {
		return
	}
	lacksData := len(l.unknownReasons) > unknowns && l.opts.Read != nil
	read()
	if lacksData {
		for _, leaf := range l.result.Leaves[leaves:] {
			l.markIncomplete(leaf, unknowns, leaf.Unsure)
		}
	}
}

// checkPrecondition reports the block's error_message if its condition is false.
func (l *loader) checkPrecondition(block *hclsyntax.Block) {
	l.checkValidation(block)
	condition, message := block.Body.Attributes["condition"], block.Body.Attributes["error_message"]
	if condition == nil || message == nil {
		return
	}
	holds := l.evalCondition(condition.Expr)
	if l.recordIfUnknown(holds, condition.Expr) || !holds.RawEquals(cty.False) {
		return
	}
	if usesComputedNames(condition.Expr) && l.usesDefaultsForHost() {
		return
	}
	text, ok := l.eval(message.Expr, l.ctx)
	if !ok {
		return
	}
	detail := fmt.Sprintf("The condition at %s is false.", fileAndLine(block))
	if text.IsMarked() {
		detail += sensitiveMessage
	}
	l.fail("Precondition failed", cmp.Or(errorMessage(text), detail), l.callSiteOr(condition.Expr.Range()))
}

// usesDefaultsForHost reports whether the current module is loaded without a host, and uses a data block's default. A
// precondition cannot be judged from such a default.
func (l *loader) usesDefaultsForHost() bool {
	return l.opts.Read == nil && slices.ContainsFunc(l.result.Data, func(d *Datum) bool {
		return d.Values != nil && strings.HasPrefix(d.Name, joinPath(l.module.path, "data."))
	})
}
