package scrolls

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

const preconditionFailed = "Precondition failed"

// withPreconditions checks the precondition blocks of the scroll at path, and calls read to load its leaves. A false
// condition is an error, unless the scroll is a leaf that the run leaves out. If a condition needs data that could not
// be read, it marks the leaves as impossible to plan.
func (t *treeReader) withPreconditions(body *hclsyntax.Body, path string, read func()) {
	diags, unknowns, leaves := len(t.log.diags), len(t.unknown.reasons), len(t.leaves)
	for _, block := range body.Blocks {
		if block.Type == "precondition" {
			t.checkPrecondition(block)
		}
	}
	var failed hcl.Diagnostics
	if found := t.log.diags[diags:]; found.HasErrors() {
		isMalformed := slices.ContainsFunc(found, func(d *hcl.Diagnostic) bool { return d.Summary != preconditionFailed })
		if isMalformed || t.opts.LeftOut == nil {
			return
		}
		failed, t.log.diags = slices.Clone(found), t.log.diags[:diags]
	}
	lacksData := len(t.unknown.reasons) > unknowns && t.opts.Read != nil
	read()
	if failed != nil && (t.log.diags[diags:].HasErrors() || !t.isLeftOutLeaf(path, t.leaves[leaves:])) {
		// Report only the preconditions, which may explain the errors in the leaves.
		t.log.diags, t.leaves = append(t.log.diags[:diags], failed...), t.leaves[:leaves]
	}
	if lacksData {
		for _, leaf := range t.leaves[leaves:] {
			t.markIncomplete(leaf, unknowns, leaf.Unsure)
		}
	}
}

// isLeftOutLeaf reports whether the scroll at path, which has the given leaves, is itself a leaf with glyphs, and the
// run leaves all of them out.
func (t *treeReader) isLeftOutLeaf(path string, leaves []*Leaf) bool {
	if len(leaves) != 1 || leaves[0].Path != path || len(leaves[0].Glyphs) == 0 {
		return false
	}
	return !slices.ContainsFunc(leaves[0].Glyphs, func(g *Glyph) bool {
		former := &Glyph{Key: cmp.Or(g.MovedFrom, g.Key), Leaf: g.Leaf} // the old key selects a glyph, too
		return !t.opts.LeftOut(g) || !t.opts.LeftOut(former)
	})
}

// checkPrecondition reports the block's error_message if its condition is false.
func (t *treeReader) checkPrecondition(block *hclsyntax.Block) {
	t.log.checkValidation(block)
	condition, message := block.Body.Attributes["condition"], block.Body.Attributes["error_message"]
	if condition == nil || message == nil {
		return
	}
	holds := t.exprs.evalCondition(condition.Expr)
	if t.exprs.recordIfUnknown(holds, condition.Expr) || !holds.RawEquals(cty.False) {
		return
	}
	if usesComputedNames(condition.Expr) && t.data.usesDefaultsForHost() {
		return
	}
	text, ok := t.exprs.eval(message.Expr, t.exprs.ctx)
	if !ok {
		return
	}
	detail := fmt.Sprintf("The condition at %s is false.", fileAndLine(block))
	if text.IsMarked() {
		detail += sensitiveMessage
	}
	t.log.fail(preconditionFailed, cmp.Or(errorMessage(text), detail), t.exprs.callSiteOr(condition.Expr.Range()))
}
