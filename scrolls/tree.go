package scrolls

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// reserved are words that the language has, or will have, and that this version does not enact.
var reserved = map[string]bool{
	"hook": true, "report": true,
}

// rootBlocks may stand only at the top of a scroll or a module.
var rootBlocks = map[string]bool{"variable": true, "locals": true, "output": true, "data": true}

// body reads one scroll of the tree: its policy, and either its glyphs or the scrolls
// in it. path is its name below the root, "" for the root itself.
func (l *loader) body(body *hclsyntax.Body, path string, policy Policy) {
	switch outer := policy; {
	case path == "":
		policy = l.policyOf(body, policy)
	case body == l.in.body: // a module may also be applied alone, and only then decides for the whole run
		policy = l.policyOf(body, policy)
		policy.OnWorse, policy.IgnoreChecks = outer.OnWorse, outer.IgnoreChecks
	default:
		policy = l.innerPolicyOf(body, policy)
	}
	l.s.Policies[path] = policy
	var glyphs, checks, scrolls []*hclsyntax.Block
	for _, block := range body.Blocks {
		switch {
		case block.Type == "scroll":
			scrolls = append(scrolls, block)
		case block.Type == "check":
			checks = append(checks, block)
		case block.Type == "policy", block.Type == "precondition":
		case block.Type == "adopt":
			l.adopts(block)
		case rootBlocks[block.Type] && body == l.in.body:
		case rootBlocks[block.Type]:
			l.fail("Block in the wrong place", fmt.Sprintf("A %s block stands at the top of a scroll or a module, not in a scroll block.", block.Type), block.DefRange())
		case reserved[block.Type]:
			l.fail("Not available in this version", fmt.Sprintf("%q is reserved for a later golem.", block.Type), block.DefRange())
		case l.kinds[block.Type] != nil:
			glyphs = append(glyphs, block)
		default:
			l.fail("Unsupported block type", fmt.Sprintf("There is no kind %q.%s", block.Type, l.meantKind(block.Type)), block.DefRange())
		}
	}
	if len(glyphs) > 0 && len(scrolls) > 0 {
		l.mixed(glyphs[0], scrolls[0])
		return
	}
	if len(glyphs) > 0 {
		l.leaf(body, glyphs, checks, path, policy)
		return
	}
	for _, block := range checks {
		l.fail("Check outside a leaf", "A check belongs to a leaf: put it beside the glyphs that it checks.", block.DefRange())
	}
	l.scrolls(scrolls, path, policy)
}

// mixed refuses a scroll that holds both glyphs and scrolls, and shows one of each.
func (l *loader) mixed(glyph, scroll *hclsyntax.Block) {
	l.clash(scroll.DefRange(), glyph.DefRange(), "Glyphs and scrolls mixed",
		"A scroll has either glyphs or scroll blocks, not both. Put the glyphs into a scroll block of their own.")
}

// meantKind offers the likeliest block, or says what kinds there are.
func (l *loader) meantKind(given string) string {
	if instead := otherBlocks[given]; instead != "" {
		return other(otherBlocks, given)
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

// scrolls reads the scrolls in a scroll.
func (l *loader) scrolls(blocks []*hclsyntax.Block, path string, policy Policy) {
	first := map[string]*hclsyntax.Block{}
	for _, block := range blocks {
		label, ok := l.label(block)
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
			l.clash(block.DefRange(), other.DefRange(), "Duplicate scroll",
				fmt.Sprintf("There is a scroll %q here already. Give one of them another label.", label))
			continue
		}
		first[label] = block
		l.checkCall(block)
		since := len(l.missed)
		all, known := l.in.repeats[join(path, label)]
		if !known {
			all = l.instances(block)
		}
		isOpen := l.openAt[join(path, label)] || len(l.missed) > since
		if isOpen || len(all) == 0 {
			l.skip(block, l.ctx)
		}
		if isOpen {
			if l.o.Read != nil {
				leaf := &Leaf{Path: join(path, label), Policy: policy, At: block.DefRange()}
				l.lacks(leaf, min(since, len(l.missed)-1), true)
				l.s.Leaves = append(l.s.Leaves, leaf)
			}
			continue
		}
		stands := place{label: label}
		for _, i := range all {
			if i.absent {
				l.skip(block, i.ctx)
			} else if !l.full {
				at := join(path, i.keyed(label))
				stands.paths, l.around[at] = append(stands.paths, at), path
				l.scroll(block, at, policy, i.ctx)
			}
		}
		l.places[path] = append(l.places[path], stands)
	}
}

// checkCall refuses what a scroll block cannot hold: arguments without a source, and glyphs and scrolls with one.
func (l *loader) checkCall(block *hclsyntax.Block) {
	if source := block.Body.Attributes["source"]; source != nil {
		for _, inner := range block.Body.Blocks {
			if inner.Type != "policy" && inner.Type != "precondition" {
				l.clash(inner.DefRange(), source.NameRange, "Block in the wrong place",
					"What a scroll block with a source declares stands in the files of its module; beside the module's inputs it holds only a policy and preconditions.")
			}
		}
		return
	}
	for _, name := range sortedAttrs(block.Body) {
		if !slices.Contains(callArguments, name) {
			l.fail("Unsupported argument", fmt.Sprintf("A scroll block has no argument %q; it holds glyphs or scrolls, and inputs only beside the source of a module.%s",
				name, insteadOf(name, callArguments)), block.Body.Attributes[name].NameRange)
		}
	}
}

// scroll reads one instance of a scroll block.
func (l *loader) scroll(block *hclsyntax.Block, path string, policy Policy, ctx *hcl.EvalContext) {
	defer l.enter(l.in, ctx)()
	l.readNeeds(block, path)
	l.readFormerPaths(block, path)
	l.readClaims(l.callArgument(block, path, "claims"), path)
	l.withPreconditions(block.Body, func() { l.contents(block, path, policy) })
}

// contents reads what stands in a scroll block, or its module.
func (l *loader) contents(block *hclsyntax.Block, path string, policy Policy) {
	if block.Body.Attributes["source"] == nil {
		l.body(block.Body, path, policy)
		return
	}
	module := l.in.modules[path]
	if module == nil {
		return // the mistake is noted
	}
	policy = l.innerPolicyOf(block.Body, policy)
	defer l.enter(module, module.ctx)()
	l.moduleTop(policy)
}

// moduleTop reads the top of the current module, or of the outermost scroll.
func (l *loader) moduleTop(policy Policy) {
	body, path := l.in.body, l.in.path
	l.readClaims(body.Attributes["claims"], path)
	l.withPreconditions(body, func() { l.body(body, path, policy) })
}

// label is a block's only label.
func (l *loader) label(block *hclsyntax.Block) (string, bool) {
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

// noLabel refuses a label of a block that has none; detail says so.
func (l *loader) noLabel(block *hclsyntax.Block, detail string) {
	if len(block.Labels) > 0 {
		l.fail("Too many labels", detail, block.LabelRanges[0])
	}
}

// noBlocks refuses blocks in what holds none; detail says so.
func (l *loader) noBlocks(body *hclsyntax.Body, detail string) {
	for _, inner := range body.Blocks {
		l.fail("Unsupported block type", detail, inner.DefRange())
	}
}

// leaf reads the glyphs of one leaf.
func (l *loader) leaf(body *hclsyntax.Body, blocks, checks []*hclsyntax.Block, path string, policy Policy) {
	leaf := &Leaf{Path: path, Policy: policy, At: body.SrcRange}
	since, unsure := len(l.missed), l.unsure
	if path == "" {
		leaf.Path = l.s.Name // the only leaf of a flat scroll
	}
	for _, block := range blocks {
		for _, g := range l.glyphs(block) {
			g.Leaf = leaf.Path
			leaf.Glyphs = l.withBrought(leaf.Glyphs, g)
		}
	}
	leaf.Checks = l.checksOf(checks, leaf.Path)
	l.lacks(leaf, since, l.unsure > unsure)
	if len(leaf.Glyphs) > 0 || leaf.Lacks != "" { // else nothing of it is declared
		l.s.Leaves = append(l.s.Leaves, leaf)
	}
}

// checksOf reads a leaf's checks. Two that say the same are one; two that ask the same
// thing for different answers are a mistake.
func (l *loader) checksOf(blocks []*hclsyntax.Block, leaf string) []*Glyph {
	var all []*Glyph
	for _, block := range blocks {
		label, ok := l.label(block)
		if !ok {
			continue
		}
		kind := l.checks[label]
		if kind == nil {
			known := slices.Sorted(maps.Keys(l.checks))
			l.fail("Unknown check", fmt.Sprintf("There is no check %q; there are %s.%s", label, strings.Join(known, ", "), didYouMean(label, known)), block.LabelRanges[0])
			continue
		}
		for _, g := range l.repeated(block, kind, label) {
			g.Leaf = leaf
			all = l.addCheck(all, g, kind)
		}
	}
	return all
}

// addCheck adds a check to a leaf's, unless it is there already.
func (l *loader) addCheck(all []*Glyph, g *Glyph, kind *kindInfo) []*Glyph {
	at := slices.IndexFunc(all, func(o *Glyph) bool { return o.Key == g.Key })
	if at < 0 || len(g.open) > 0 {
		return append(all, g)
	}
	other := all[at]
	if !reflect.DeepEqual(g.Attrs["headers"], other.Attrs["headers"]) { // another request; headers may be sensitive, so no key has them
		g.Key += "'"
		return l.addCheck(all, g, kind)
	}
	if CID(kind.Kind, g) != CID(kind.Kind, other) {
		l.clash(g.At, other.At, "Duplicate check", fmt.Sprintf("The check %s stands twice in the leaf %q, with different contents. Remove one of the two.", g.Key, g.Leaf))
	}
	other.hideAlso(g)
	return all
}

// checkKeys refuses a key that stands twice in a leaf, leaves that contradict each other, and two glyphs that each want to be the
// whole object at one path. Identical twins in one leaf are one glyph.
func (l *loader) checkKeys() {
	byKey, bases := make(map[Key]*Glyph, l.declared), make(map[string]*Glyph, l.declared) // byKey has each key's latest glyph
	var sharedKeys []Key
	shared := map[Key][]*Glyph{}
	for _, leaf := range l.s.Leaves {
		leaf.Glyphs = slices.DeleteFunc(leaf.Glyphs, func(g *Glyph) bool {
			other := byKey[g.Key]
			if other != nil && other.Leaf == g.Leaf {
				return l.isTwin(g, other)
			}
			byKey[g.Key] = g
			switch {
			case other == nil:
				l.checkBase(g, bases)
			case shared[g.Key] == nil:
				sharedKeys, shared[g.Key] = append(sharedKeys, g.Key), []*Glyph{other, g}
			default:
				shared[g.Key] = append(shared[g.Key], g)
			}
			return false
		})
	}
	told := map[[2]Place]bool{}
	for _, key := range sharedKeys {
		l.checkShares(shared[key], told)
		l.joinBrought(shared[key], byKey)
	}
	l.checkMoves(byKey)
}

// isTwin reports whether a glyph is identical to an earlier one of its leaf and key, and refuses it if not.
func (l *loader) isTwin(g, other *Glyph) bool {
	switch {
	case CID(l.kinds[g.Kind].Kind, g) == CID(l.kinds[other.Kind].Kind, other):
		other.hideAlso(g)
		return true
	case g.At == other.At:
		l.fail("Duplicate glyph", fmt.Sprintf("for_each makes %s for the keys %q and %q. Let what names it hold each.key.", g.Key, other.Each, g.Each), g.At)
	default:
		l.clash(g.At, other.At, "Duplicate glyph", fmt.Sprintf("%s is declared twice, with different contents. Remove one of the two.", g.Key))
	}
	return false
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func (l *loader) checkBase(g *Glyph, bases map[string]*Glyph) {
	kind := l.kinds[g.Kind]
	if kind.Surface == nil {
		return
	}
	path, base := kind.Surface(g.Attrs)
	if !base {
		return
	}
	if other := bases[path]; other != nil {
		l.clash(g.At, other.At, "Two glyphs for one path",
			fmt.Sprintf("A %s and a %s both say what %q is. Remove one of the two.", other.Kind, g.Kind, path))
		return
	}
	bases[path] = g
}

// clash notes two places that cannot stand together.
func (l *loader) clash(at, also Place, summary, detail string) {
	p := PlacedProblem{At: at, Also: &also, Problem: Problem{Summary: summary, Detail: detail}}
	l.diags = append(l.diags, p.diagnostics()...)
}
