package scrolls

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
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

// readBody reads the policy of the scroll at path ("" for the root), and either its glyphs or its nested scrolls.
func (l *loader) readBody(body *hclsyntax.Body, path string, policy Policy) {
	switch outer := policy; {
	case path == "":
		policy = l.policyOf(body, policy)
	case body == l.module.body: // ignore the run-wide on_worse and ignore_checks of an included module
		policy = l.policyOf(body, policy)
		policy.OnWorse, policy.IgnoreChecks = outer.OnWorse, outer.IgnoreChecks
	default:
		policy = l.innerPolicyOf(body, policy)
	}
	l.result.Policies[path] = policy
	var glyphs, checks, scrolls []*hclsyntax.Block
	for _, block := range body.Blocks {
		switch {
		case block.Type == "scroll":
			scrolls = append(scrolls, block)
		case block.Type == "check":
			checks = append(checks, block)
		case block.Type == "policy", block.Type == "precondition":
		case block.Type == "adopt":
			l.readAdoptBlock(block)
		case rootBlocks[block.Type] && body == l.module.body:
		case rootBlocks[block.Type]:
			l.fail("Block in the wrong place", fmt.Sprintf("A %s block stands at the top of a scroll or a module, not in a scroll block.", block.Type), block.DefRange())
		case reservedBlocks[block.Type]:
			l.fail("Not available in this version", fmt.Sprintf("%q is reserved for a later golem.", block.Type), block.DefRange())
		case l.kinds[block.Type] != nil:
			glyphs = append(glyphs, block)
		default:
			l.fail("Unsupported block type", fmt.Sprintf("There is no kind %q.%s", block.Type, l.suggestKind(block.Type)), block.DefRange())
		}
	}
	if len(glyphs) > 0 && len(scrolls) > 0 {
		l.failMixedBlocks(glyphs[0], scrolls[0])
		return
	}
	if len(glyphs) > 0 {
		l.readLeaf(body, glyphs, checks, path, policy)
		return
	}
	for _, block := range checks {
		l.fail("Check outside a leaf", "A check belongs to a leaf: put it beside the glyphs that it checks.", block.DefRange())
	}
	l.readChildren(scrolls, path, policy)
}

func (l *loader) failMixedBlocks(glyph, scroll *hclsyntax.Block) {
	l.failConflict(scroll.DefRange(), glyph.DefRange(), "Glyphs and scrolls mixed",
		"A scroll has either glyphs or scroll blocks, not both. Put the glyphs into a scroll block of their own.")
}

// suggestKind returns a hint for an unknown block type: the closest match, or the list of kinds.
func (l *loader) suggestKind(given string) string {
	if instead := blockHints[given]; instead != "" {
		return hintFor(blockHints, given)
	}
	kinds := slices.Sorted(maps.Keys(l.kinds))
	if given == "import" {
		return ` To take over an existing thing, write adopt { key = "file:/etc/motd" }.`
	}
	if meant := didYouMean(given, append(kinds, "scroll", "policy", "variable", "locals", "adopt", "precondition")); meant != "" {
		return meant
	}
	return fmt.Sprintf(" The kinds are %s.", strings.Join(kinds, ", "))
}

func (l *loader) readChildren(blocks []*hclsyntax.Block, path string, policy Policy) {
	first := map[string]*hclsyntax.Block{}
	for _, block := range blocks {
		label, ok := l.requireLabel(block)
		if !ok {
			continue
		}
		if strings.Contains(label, "/") {
			l.fail("Label is not valid", `The label of a scroll cannot contain a "/".`, block.LabelRanges[0])
			continue
		}
		if strings.ContainsFunc(label, func(r rune) bool { return !unicode.IsPrint(r) }) {
			l.fail("Label is not valid", "A scroll's label is shown everywhere, and cannot hold what is not printable.", block.LabelRanges[0])
			continue
		}
		if other := first[label]; other != nil {
			l.failConflict(block.DefRange(), other.DefRange(), "Duplicate scroll",
				fmt.Sprintf("There is a scroll %q here already. Give one of them another label.", label))
			continue
		}
		first[label] = block
		l.checkScrollBlock(block)
		since := len(l.unknownReasons)
		all, known := l.module.instances[joinPath(path, label)]
		if !known {
			all = l.instances(block)
		}
		isOpen := l.unknownScrolls[joinPath(path, label)] || len(l.unknownReasons) > since
		if isOpen || len(all) == 0 {
			l.recordSkipped(block, l.ctx)
		}
		if isOpen {
			l.addPreviewNote("scroll %q is missing: its when or for_each is unknown.", joinPath(path, label))
			if l.opts.Read != nil {
				leaf := &Leaf{Path: joinPath(path, label), Policy: policy, At: block.DefRange()}
				l.markIncomplete(leaf, min(since, len(l.unknownReasons)-1), true)
				l.result.Leaves = append(l.result.Leaves, leaf)
			}
			continue
		}
		child := childScroll{label: label}
		for _, i := range all {
			if i.isDisabled {
				l.recordSkipped(block, i.ctx)
			} else if !l.isOverLimit {
				at := joinPath(path, i.labelWithKey(label))
				child.paths, l.parents[at] = append(child.paths, at), path
				outer := l.enclosingUses
				l.enclosingUses = slices.Concat(outer, i.uses)
				l.readScrollInstance(block, at, policy, i.ctx)
				l.enclosingUses = outer
			}
		}
		l.children[path] = append(l.children[path], child)
	}
}

// checkScrollBlock rejects inputs in a scroll block without a source, and nested glyphs or scrolls in one with a
// source.
func (l *loader) checkScrollBlock(block *hclsyntax.Block) {
	if source := block.Body.Attributes["source"]; source != nil {
		for _, inner := range block.Body.Blocks {
			if inner.Type != "policy" && inner.Type != "precondition" {
				l.failConflict(inner.DefRange(), source.NameRange, "Block in the wrong place",
					"What a scroll block with a source declares stands in the files of its module; beside the module's inputs it holds only a policy and preconditions.")
			}
		}
		return
	}
	for _, name := range sortedAttrs(block.Body) {
		if !slices.Contains(callArguments, name) {
			l.fail("Unsupported argument", fmt.Sprintf("A scroll block has no argument %q; it holds glyphs or scrolls, and inputs only beside the source of a module.%s",
				name, suggestArgument(name, callArguments)), block.Body.Attributes[name].NameRange)
		}
	}
}

func (l *loader) readScrollInstance(block *hclsyntax.Block, path string, policy Policy, ctx *hcl.EvalContext) {
	defer l.enterScope(l.module, ctx)()
	l.needs = append(l.needs, l.readNeeds(block, path, "needs")...)
	l.neededBy = append(l.neededBy, l.readNeeds(block, path, "needed_by")...)
	l.readFormerPaths(block, path)
	l.readClaims(l.callArgument(block, path, "claims"), path)
	l.withPreconditions(block.Body, path, func() { l.readScrollContents(block, path, policy) })
}

// readScrollContents reads the body of a scroll block, or the module that it includes.
func (l *loader) readScrollContents(block *hclsyntax.Block, path string, policy Policy) {
	if block.Body.Attributes["source"] == nil {
		l.readBody(block.Body, path, policy)
		return
	}
	module := l.module.modules[path]
	if module == nil {
		return // the error is already reported
	}
	policy = l.innerPolicyOf(block.Body, policy)
	defer l.enterScope(module, module.ctx)()
	l.readModuleBody(policy)
}

func (l *loader) readModuleBody(policy Policy) {
	body, path := l.module.body, l.module.path
	l.readClaims(body.Attributes["claims"], path)
	l.withPreconditions(body, path, func() { l.readBody(body, path, policy) })
}

// requireLabel returns a block's label. It records an error unless there is exactly one, and it is not empty.
func (l *loader) requireLabel(block *hclsyntax.Block) (string, bool) {
	switch {
	case len(block.Labels) == 0:
		l.fail("Label is missing", fmt.Sprintf("A %s block has one label: %s \"…\" { }.", block.Type, block.Type), block.DefRange())
		return "", false
	case len(block.Labels) > 1:
		l.fail("Too many labels", fmt.Sprintf("A %s block has one label.", block.Type), block.LabelRanges[1])
		return "", false
	case block.Labels[0] == "":
		l.fail("Label is empty", fmt.Sprintf("A %s block's label must say something.", block.Type), block.LabelRanges[0])
		return "", false
	}
	return block.Labels[0], true
}

func (l *loader) rejectLabels(block *hclsyntax.Block, detail string) {
	if len(block.Labels) > 0 {
		l.fail("Too many labels", detail, block.LabelRanges[0])
	}
}

func (l *loader) rejectBlocks(body *hclsyntax.Body, detail string) {
	for _, inner := range body.Blocks {
		l.fail("Unsupported block type", detail, inner.DefRange())
	}
}

func (l *loader) readLeaf(body *hclsyntax.Body, blocks, checks []*hclsyntax.Block, path string, policy Policy) {
	leaf := &Leaf{Path: path, Policy: policy, At: body.SrcRange, Claims: l.claimsAround(path), InModule: l.module.path != ""}
	since, unsure := len(l.unknownReasons), l.unknownForEach
	if path == "" {
		leaf.Path = l.result.Name // the root itself is the leaf, so name it after the scroll
	}
	for _, block := range blocks {
		for _, g := range l.evalGlyphBlock(block) {
			g.Leaf = leaf.Path
			leaf.Glyphs = l.appendWithImplied(leaf.Glyphs, g)
		}
	}
	leaf.Checks = l.readChecks(checks, leaf.Path)
	l.markIncomplete(leaf, since, l.unknownForEach > unsure)
	if len(leaf.Glyphs) > 0 || leaf.Lacks != "" { // keep an empty leaf only if unread data made it empty
		l.result.Leaves = append(l.result.Leaves, leaf)
	}
}

// readChecks reads a leaf's check blocks. See addCheck for duplicates.
func (l *loader) readChecks(blocks []*hclsyntax.Block, leaf string) []*Glyph {
	var all []*Glyph
	for _, block := range blocks {
		label, ok := l.requireLabel(block)
		if !ok {
			continue
		}
		kind := l.checkKinds[label]
		if kind == nil {
			known := slices.Sorted(maps.Keys(l.checkKinds))
			l.fail("Unknown check", fmt.Sprintf("There is no check %q; there are %s.%s", label, strings.Join(known, ", "), didYouMean(label, known)), block.LabelRanges[0])
			continue
		}
		for _, g := range l.evalInstances(block, kind, label) {
			g.Leaf = leaf
			all = l.addCheck(all, g, kind)
		}
	}
	return all
}

// addCheck appends g to all, unless an identical check is there. A different check with the same key is an error,
// unless its headers differ.
func (l *loader) addCheck(all []*Glyph, g *Glyph, kind *kindInfo) []*Glyph {
	at := slices.IndexFunc(all, func(o *Glyph) bool { return o.Key == g.Key })
	if at < 0 || len(g.unknownAttrs) > 0 {
		return append(all, g)
	}
	other := all[at]
	if !reflect.DeepEqual(g.Attrs["headers"], other.Attrs["headers"]) { // needs its own key: keys omit headers, which may be sensitive
		g.Key += "'"
		return l.addCheck(all, g, kind)
	}
	if CID(kind.Kind, g) != CID(kind.Kind, other) {
		l.failConflict(g.At, other.At, "Duplicate check", fmt.Sprintf("The check %s stands twice in the leaf %q, with different contents. Remove one of the two.", g.Key, g.Leaf))
	}
	other.mergeSecrets(g)
	return all
}

// checkKeys rejects duplicate keys in a leaf, conflicts between leaves, and two glyphs that both declare the whole
// object at one path. Identical glyphs in one leaf are merged.
func (l *loader) checkKeys() {
	byKey, bases := make(map[Key]*Glyph, l.declarationCount), make(map[string]*Glyph, l.declarationCount) // byKey has each key's latest glyph
	var sharedKeys []Key
	shared := map[Key][]*Glyph{}
	for _, leaf := range l.result.Leaves {
		leaf.Glyphs = slices.DeleteFunc(leaf.Glyphs, func(g *Glyph) bool {
			other := byKey[g.Key]
			if other != nil && other.Leaf == g.Leaf {
				return l.mergeDuplicate(g, other)
			}
			byKey[g.Key] = g
			switch {
			case other == nil:
				l.checkPathConflict(g, bases)
			case shared[g.Key] == nil:
				sharedKeys, shared[g.Key] = append(sharedKeys, g.Key), []*Glyph{other, g}
			default:
				shared[g.Key] = append(shared[g.Key], g)
			}
			return false
		})
	}
	reported := map[[2]Place]bool{}
	for _, key := range sharedKeys {
		l.checkShares(shared[key], reported)
		l.shareImpliedGlyphs(shared[key], byKey)
	}
	l.checkMoveCycles(byKey)
}

// mergeDuplicate merges g into other, an earlier glyph with the same leaf and key, and returns true. If they differ, it
// records an error.
func (l *loader) mergeDuplicate(g, other *Glyph) bool {
	switch {
	case CID(l.kinds[g.Kind].Kind, g) == CID(l.kinds[other.Kind].Kind, other):
		other.mergeSecrets(g)
		other.Protect, other.OnUndeclare = other.Protect || g.Protect, cmp.Or(other.OnUndeclare, g.OnUndeclare)
		other.MovedFrom = cmp.Or(other.MovedFrom, g.MovedFrom)
		return true
	case g.At == other.At:
		l.fail("Duplicate glyph", fmt.Sprintf("for_each makes %s for the keys %q and %q. Let what names it hold each.key.", g.Key, other.Each, g.Each), g.At)
	default:
		l.failConflict(g.At, other.At, "Duplicate glyph", fmt.Sprintf("%s is declared twice, with different contents. Remove one of the two.", g.Key))
	}
	return false
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func (l *loader) checkPathConflict(g *Glyph, bases map[string]*Glyph) {
	kind := l.kinds[g.Kind]
	if kind.Surface == nil {
		return
	}
	path, base := kind.Surface(g.Attrs)
	if !base {
		return
	}
	if other := bases[path]; other != nil {
		l.failConflict(g.At, other.At, "Two glyphs for one path",
			fmt.Sprintf("A %s and a %s both say what %q is. Remove one of the two.", other.Kind, g.Kind, path))
		return
	}
	bases[path] = g
}

// failConflict records an error about two conflicting declarations, with both positions.
func (l *loader) failConflict(at, also Place, summary, detail string) {
	p := PlacedProblem{At: at, Also: &also, Problem: Problem{Summary: summary, Detail: detail}}
	l.diags = append(l.diags, p.diagnostics()...)
}
