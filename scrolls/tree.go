package scrolls

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// reservedBlocks are block types reserved for later versions.
var reservedBlocks = map[string]bool{
	"hook": true, "report": true,
}

// rootBlocks are allowed only at the top level of a scroll or module.
var rootBlocks = map[string]bool{"variable": true, "locals": true, "output": true, "data": true}

// A treeReader walks the scroll blocks in source order, through all modules, and collects the leaves.
type treeReader struct {
	opts     *Options
	kinds    kindIndex
	log      *problemLog
	unknown  *unknownValues
	budget   *budget
	files    *sourceFiles
	exprs    *evaluator
	glyphs   *glyphReader
	data     *dataReader
	policies *policyReader

	name          string // Scroll.Name
	isDefaultName bool   // Scroll.Defaulted
	isNameWritten bool   // the scroll has a name argument
	leaves        []*Leaf
	openCount     int      // Scroll.Open
	openExposing  []*Glyph // Scroll.OpenExposing
	scrollGraph
	claims    *claimTable
	renames   []rename // the moved_from arguments of all scroll blocks
	adoptions []adoption
}

func newTreeReader(e *evaluator, glyphs *glyphReader, data *dataReader, policies *policyReader) *treeReader {
	return &treeReader{
		opts: e.opts, kinds: e.kinds, log: e.log, unknown: e.unknown, budget: e.budget, files: e.files, exprs: e,
		glyphs: glyphs, data: data, policies: policies, claims: newClaimTable(e.log),
		scrollGraph: scrollGraph{children: map[string][]childScroll{}, parents: map[string]string{}},
	}
}

// readRoot reads the scroll's name and all its leaves, and orders the leaves by their needs.
func (t *treeReader) readRoot(root *hclsyntax.Body) error {
	t.readName(root)
	policy, err := t.policies.readHostPolicy()
	if err != nil {
		return err
	}
	t.readModuleBody(policy)
	needs := &needsResolver{kinds: t.kinds, log: t.log, followsError: t.unknown.followsError, scrollGraph: t.scrollGraph, leaves: t.leaves}
	t.leaves = needs.resolveNeeds()
	t.checkRenames()
	return nil
}

// readBody reads the policy of the scroll at path ("" for the root), and either its glyphs or its nested scrolls.
func (t *treeReader) readBody(body *hclsyntax.Body, path string, policy Policy) {
	policy = t.policies.readScrollPolicy(body, path, policy)
	var glyphs, checks, scrolls []*hclsyntax.Block
	for _, block := range body.Blocks {
		switch {
		case block.Type == "scroll":
			scrolls = append(scrolls, block)
		case block.Type == "check":
			checks = append(checks, block)
		case block.Type == "policy", block.Type == "precondition":
		case block.Type == "adopt":
			t.readAdoptBlock(block)
		case rootBlocks[block.Type] && body == t.exprs.module.body:
		case rootBlocks[block.Type]:
			t.log.fail("Block in the wrong place", fmt.Sprintf("A %s block stands at the top of a scroll or a module, not in a scroll block.", block.Type), block.DefRange())
		case reservedBlocks[block.Type]:
			t.log.fail("Not available in this version", fmt.Sprintf("%q is reserved for a later golem.", block.Type), block.DefRange())
		case t.kinds[block.Type] != nil:
			glyphs = append(glyphs, block)
		default:
			t.log.fail("Unsupported block type", fmt.Sprintf("There is no kind %q.%s", block.Type, t.kinds.suggestKind(block.Type)), block.DefRange())
		}
	}
	if len(glyphs) > 0 && len(scrolls) > 0 {
		t.failMixedBlocks(glyphs[0], scrolls[0])
		t.readLeaf(body, glyphs, checks, path, policy) // for the errors in them
		t.readChildren(scrolls, path, policy)
		return
	}
	if len(glyphs) > 0 {
		t.readLeaf(body, glyphs, checks, path, policy)
		return
	}
	for _, block := range checks {
		t.log.fail("Check outside a leaf", "A check belongs to a leaf: put it beside the glyphs that it checks.", block.DefRange())
	}
	t.readChildren(scrolls, path, policy)
}

func (t *treeReader) failMixedBlocks(glyph, scroll *hclsyntax.Block) {
	t.log.failConflict(scroll.DefRange(), glyph.DefRange(), "Scroll has both glyphs and scroll blocks",
		"A scroll has either glyphs or scroll blocks, not both. Put the glyphs into a scroll block of their own: scroll \"base\" { … }.")
}

func (t *treeReader) readChildren(blocks []*hclsyntax.Block, path string, policy Policy) {
	first := map[string]*hclsyntax.Block{}
	for _, block := range blocks {
		label, ok := t.log.requireLabel(block)
		if !ok {
			continue
		}
		if strings.Contains(label, "/") {
			t.log.fail("Label is not valid", `The label of a scroll cannot contain a "/".`, block.LabelRanges[0])
			continue
		}
		if strings.ContainsFunc(label, func(r rune) bool { return !unicode.IsPrint(r) }) {
			t.log.fail("Label is not valid", "A scroll's label is shown everywhere, and cannot hold what is not printable.", block.LabelRanges[0])
			continue
		}
		if other := first[label]; other != nil {
			t.log.failConflict(block.DefRange(), other.DefRange(), "Duplicate scroll",
				fmt.Sprintf("There is a scroll %q here already. Give one of them another label.", label))
			continue
		}
		first[label] = block
		t.checkScrollBlock(block)
		since := len(t.unknown.reasons)
		all, known := t.exprs.module.instances[joinPath(path, label)]
		if !known {
			all = t.exprs.instances(block)
		}
		isOpen := t.unknown.scrolls[joinPath(path, label)] || len(t.unknown.reasons) > since
		if isOpen || len(all) == 0 {
			t.glyphs.recordSkipped(block, t.exprs.ctx)
		}
		if isOpen {
			t.opts.Preview.addNote("scroll %q is missing: its when or for_each is unknown.", joinPath(path, label))
			open := childScroll{label: label, isOpen: true}
			if !t.unknown.followsError && t.opts.Read != nil {
				leaf := &Leaf{Path: joinPath(path, label), Policy: policy, At: block.DefRange()}
				t.markIncomplete(leaf, min(since, len(t.unknown.reasons)-1), true)
				t.leaves, open.paths = append(t.leaves, leaf), []string{leaf.Path}
			}
			t.children[path] = append(t.children[path], open)
			continue
		}
		child := childScroll{label: label}
		for _, i := range all {
			if i.isDisabled {
				t.glyphs.recordDisabled(block, i.ctx)
			} else if !t.budget.isOverLimit {
				at := joinPath(path, i.labelWithKey(label))
				child.paths, t.parents[at] = append(child.paths, at), path
				outer := t.glyphs.enclosingUses
				t.glyphs.enclosingUses = slices.Concat(outer, i.uses)
				t.readScrollInstance(block, at, policy, i.ctx)
				t.glyphs.enclosingUses = outer
			}
		}
		t.children[path] = append(t.children[path], child)
	}
}

// checkScrollBlock rejects inputs in a scroll block without a source, and nested glyphs or scrolls in one with a
// source.
func (t *treeReader) checkScrollBlock(block *hclsyntax.Block) {
	if source := block.Body.Attributes["source"]; source != nil {
		for _, inner := range block.Body.Blocks {
			if inner.Type != "policy" && inner.Type != "precondition" {
				t.log.failConflict(inner.DefRange(), source.NameRange, "Block in the wrong place",
					"What a scroll block with a source declares stands in the files of its module; beside the module's inputs it holds only a policy and preconditions.")
			}
		}
		return
	}
	for _, name := range sortedAttrs(block.Body) {
		if slices.Contains(callArguments, name) {
			continue
		}
		attr, hint := block.Body.Attributes[name], suggestArgument(name, callArguments)
		if name == "count" {
			hint += t.exprs.files.inPlaceOfCount(attr.Expr)
		}
		t.log.fail("Unsupported argument", fmt.Sprintf("A scroll block has no argument %q; it holds glyphs or scrolls, and inputs only beside the source of a module.%s",
			name, hint), attr.NameRange)
		if name == "count" {
			t.exprs.eval(attr.Expr, t.exprs.ctx)
		}
	}
}

func (t *treeReader) readScrollInstance(block *hclsyntax.Block, path string, policy Policy, ctx *hcl.EvalContext) {
	defer t.exprs.enterScope(t.exprs.module, ctx)()
	t.needs = append(t.needs, t.readNeeds(block, path, "needs")...)
	t.neededBy = append(t.neededBy, t.readNeeds(block, path, "needed_by")...)
	t.readFormerPaths(block, path)
	t.readClaims(t.exprs.callArgument(block, path, "claims"), path)
	t.withPreconditions(block.Body, path, func() { t.readScrollContents(block, path, policy) })
}

// readScrollContents reads the body of a scroll block, or the module that it includes.
func (t *treeReader) readScrollContents(block *hclsyntax.Block, path string, policy Policy) {
	if block.Body.Attributes["source"] == nil {
		t.readBody(block.Body, path, policy)
		return
	}
	module := t.exprs.module.modules[path]
	if module == nil {
		return // the error is already reported
	}
	policy = t.policies.innerPolicyOf(block.Body, policy)
	defer t.exprs.enterScope(module, module.ctx)()
	t.readModuleBody(policy)
}

func (t *treeReader) readModuleBody(policy Policy) {
	body, path := t.exprs.module.body, t.exprs.module.path
	t.readClaims(body.Attributes["claims"], path)
	t.withPreconditions(body, path, func() { t.readBody(body, path, policy) })
}

func (t *treeReader) readLeaf(body *hclsyntax.Body, blocks, checks []*hclsyntax.Block, path string, policy Policy) {
	leaf := &Leaf{Path: path, Policy: policy, At: body.SrcRange, Claims: t.claims.claimsAround(path), InModule: t.exprs.module.path != ""}
	leaf.IncludedAt = t.exprs.module.includedAt
	since, unsure := len(t.unknown.reasons), t.unknown.forEachCount
	if path == "" {
		leaf.Path = t.name // the root itself is the leaf, so name it after the scroll
	}
	for _, block := range blocks {
		for _, g := range t.glyphs.evalGlyphBlock(block) {
			g.Leaf = leaf.Path
			leaf.Glyphs = t.kinds.appendWithImplied(leaf.Glyphs, g)
		}
	}
	leaf.Checks = t.glyphs.readChecks(checks, leaf.Path)
	leaf.openBlocks, t.glyphs.openBlocks = t.glyphs.openBlocks, nil
	t.markIncomplete(leaf, since, t.unknown.forEachCount > unsure)
	if len(leaf.Glyphs) > 0 || leaf.Lacks != "" { // keep an empty leaf only if unread data made it empty
		t.leaves = append(t.leaves, leaf)
	}
}

// checkEmpty rejects a scroll without glyphs, unless it depends on unread data, or sets a name to show that it is empty
// on purpose.
func (t *treeReader) checkEmpty(root *hclsyntax.Body) {
	if len(glyphsOf(t.leaves)) > 0 || t.isNameWritten || len(t.unknown.reasons) > 0 {
		return
	}
	t.log.fail("Scroll declares nothing",
		"The scroll has no glyph (resource). Add one, like file \"/etc/motd\" { content = \"hello\" }. To undo everything, "+
			"run golem destroy, or declare an empty scroll with only name = \"…\".",
		startOfFile(root))
}

// hasGlyphsOrModules reports whether body contains a glyph block or includes a module, at any depth.
func hasGlyphsOrModules(body *hclsyntax.Body) bool {
	return slices.ContainsFunc(body.Blocks, func(block *hclsyntax.Block) bool {
		switch block.Type {
		case "variable", "locals", "output", "data", "policy", "adopt", "check", "precondition":
			return false
		case "scroll":
			return block.Body.Attributes["source"] != nil || hasGlyphsOrModules(block.Body)
		}
		return true
	})
}

// startOfFile returns the position for errors about the scroll as a whole.
func startOfFile(root *hclsyntax.Body) hcl.Range {
	return hcl.Range{Filename: root.SrcRange.Filename, Start: hcl.InitialPos, End: hcl.InitialPos}
}
