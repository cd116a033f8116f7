package scrolls

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// withPreconditions calls read, which reads the leaves of a scroll, unless a precondition in the scroll's body fails. If a
// condition needs data that could not be read, those leaves cannot be planned.
func (l *loader) withPreconditions(body *hclsyntax.Body, read func()) {
	mistakes, missed, leaves := len(l.diags), len(l.missed), len(l.s.Leaves)
	for _, block := range body.Blocks {
		if block.Type == "precondition" {
			l.precondition(block)
		}
	}
	if l.diags[mistakes:].HasErrors() {
		return
	}
	lacksData := len(l.missed) > missed && l.o.Read != nil
	read()
	if lacksData {
		for _, leaf := range l.s.Leaves[leaves:] {
			l.lacks(leaf, missed, leaf.Unsure)
		}
	}
}

// precondition notes a mistake, in the block's own words, if the block's condition is false.
func (l *loader) precondition(block *hclsyntax.Block) {
	l.checkValidation(block)
	condition, message := block.Body.Attributes["condition"], block.Body.Attributes["error_message"]
	if condition == nil || message == nil {
		return
	}
	holds := l.condition(condition.Expr)
	if l.leftOpen(holds, condition.Expr) || !holds.RawEquals(cty.False) {
		return
	}
	if needsNames(condition.Expr) && l.usesDefaultsForHost() {
		return
	}
	text, ok := l.value(message.Expr, l.ctx)
	if !ok {
		return
	}
	detail := fmt.Sprintf("The condition at %s is false.", fileAndLine(block))
	if text.IsMarked() {
		detail += sensitiveMessage
	}
	l.fail("Precondition failed", cmp.Or(errorMessage(text), detail), l.placeForUser(condition.Expr.Range()))
}

// usesDefaultsForHost reports whether the current module is loaded without a host, and has data whose default stands in.
// Such a default says nothing about a precondition.
func (l *loader) usesDefaultsForHost() bool {
	return l.o.Read == nil && slices.ContainsFunc(l.s.Data, func(d *Datum) bool {
		return d.Values != nil && strings.HasPrefix(d.Name, join(l.in.path, "data."))
	})
}
