package scrolls

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

const preconditionFailed = "Precondition failed"

// withPreconditions checks the precondition blocks of the scroll at path, and calls read to load its leaves. A false
// condition is an error, unless the scroll is a leaf that the run leaves out. If a condition needs data that could not
// be read, it marks the leaves as impossible to plan.
func (l *loader) withPreconditions(body *hclsyntax.Body, path string, read func()) {
	diags, unknowns, leaves := len(l.diags), len(l.unknownReasons), len(l.result.Leaves)
	for _, block := range body.Blocks {
		if block.Type == "precondition" {
			l.checkPrecondition(block)
		}
	}
	var failed hcl.Diagnostics
	if found := l.diags[diags:]; found.HasErrors() {
		isMalformed := slices.ContainsFunc(found, func(d *hcl.Diagnostic) bool { return d.Summary != preconditionFailed })
		if isMalformed || l.opts.LeftOut == nil {
			return
		}
		failed, l.diags = slices.Clone(found), l.diags[:diags]
	}
	lacksData := len(l.unknownReasons) > unknowns && l.opts.Read != nil
	read()
	if failed != nil && (l.diags[diags:].HasErrors() || !l.isLeftOutLeaf(path, l.result.Leaves[leaves:])) {
		// Report only the preconditions, which may explain the errors in the leaves.
		l.diags, l.result.Leaves = append(l.diags[:diags], failed...), l.result.Leaves[:leaves]
	}
	if lacksData {
		for _, leaf := range l.result.Leaves[leaves:] {
			l.markIncomplete(leaf, unknowns, leaf.Unsure)
		}
	}
}

// isLeftOutLeaf reports whether the scroll at path, which has the given leaves, is itself a leaf with glyphs, and the
// run leaves all of them out.
func (l *loader) isLeftOutLeaf(path string, leaves []*Leaf) bool {
	if len(leaves) != 1 || leaves[0].Path != path || len(leaves[0].Glyphs) == 0 {
		return false
	}
	return !slices.ContainsFunc(leaves[0].Glyphs, func(g *Glyph) bool {
		former := &Glyph{Key: cmp.Or(g.MovedFrom, g.Key), Leaf: g.Leaf} // the old key selects a glyph, too
		return !l.opts.LeftOut(g) || !l.opts.LeftOut(former)
	})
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
	l.fail(preconditionFailed, cmp.Or(errorMessage(text), detail), l.callSiteOr(condition.Expr.Range()))
}

// usesDefaultsForHost reports whether the current module is loaded without a host, and uses a data block's default. A
// precondition cannot be judged from such a default.
func (l *loader) usesDefaultsForHost() bool {
	return l.opts.Read == nil && slices.ContainsFunc(l.result.Data, func(d *Datum) bool {
		return d.Values != nil && strings.HasPrefix(d.Name, joinPath(l.module.path, "data."))
	})
}
