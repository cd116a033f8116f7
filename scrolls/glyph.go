package scrolls

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// A glyphReader evaluates one block of a glyph, a check or data, and checks its arguments against the block's kind.
type glyphReader struct {
	opts              *Options
	kinds, checkKinds kindIndex
	log               *problemLog
	unknown           *unknownValues
	budget            *budget
	files             *sourceFiles
	exprs             *evaluator

	// The treeReader sets formerPaths and enclosingUses as it enters a scroll block. enclosingUses are the outputs that the
	// for_each and when of the enclosing blocks use.
	formerPaths   formerPaths
	enclosingUses []OutputUse
	skipped       []Skipped // Scroll.Skipped
	isSkipped     map[Skipped]bool
}

func newGlyphReader(e *evaluator) *glyphReader {
	return &glyphReader{
		opts: e.opts, kinds: e.kinds, checkKinds: indexChecks(e.opts.Checks), log: e.log, unknown: e.unknown, budget: e.budget, files: e.files, exprs: e,
		formerPaths: formerPaths{}, isSkipped: map[Skipped]bool{},
	}
}

// evalGlyphBlock returns one glyph for each instance of a block. It omits instances whose when is false, and stops at
// the first error.
func (r *glyphReader) evalGlyphBlock(block *hclsyntax.Block) []*Glyph {
	label, ok := r.log.requireLabel(block)
	if !ok {
		return nil
	}
	return r.evalInstances(block, r.kinds[block.Type], label)
}

func (r *glyphReader) evalInstances(block *hclsyntax.Block, kind *kindInfo, label string) []*Glyph {
	var all []*Glyph
	each := block.Body.Attributes["for_each"]
	isNamedByLabel := kind.LabelAttr != "" && !kind.Divided && block.Body.Attributes[kind.LabelAttr] == nil
	if each != nil && isNamedByLabel {
		r.log.fail("Missing argument", fmt.Sprintf("A label is the same for all that for_each makes, and would name them all: write %s = … with each.key in it.", kind.LabelAttr), each.NameRange)
		return nil
	}
	unknownBefore := r.unknown.forEachCount
	instances := r.exprs.instances(block)
	if len(instances) == 0 {
		r.recordSkipped(block, r.exprs.ctx)
	}
	for _, i := range instances {
		if i.isDisabled {
			r.recordSkipped(block, i.ctx)
			continue
		}
		if !i.hasKey && !r.budget.countDeclared(1, block.DefRange()) {
			return all
		}
		g := r.evalGlyph(block, kind, label, i.ctx)
		if g == nil {
			return all // the other instances would repeat the error
		}
		if len(g.unknownAttrs) > 0 {
			r.recordSkipped(block, i.ctx)
		}
		g.Each = i.key
		if !kind.isCheck {
			g.Uses = r.glyphUses(block, kind, i)
		} else if r.exprs.hasStandIns {
			g.Uses = onlyStandIns(r.glyphUses(block, kind, i))
		}
		all = append(all, g)
	}
	r.previewBlock(block, kind, instances, r.unknown.forEachCount > unknownBefore)
	return all
}

// evalGlyph evaluates one instance of a block. It returns nil after recording an error.
func (r *glyphReader) evalGlyph(block *hclsyntax.Block, kind *kindInfo, label string, ctx *hcl.EvalContext) *Glyph {
	g := &Glyph{
		Kind: kind.Name, Version: kind.Version, Label: label, Attrs: Attrs{}, At: block.DefRange(),
		attrRanges: make([]attrRange, 0, len(block.Body.Attributes)+1),
	}
	before := len(r.log.diags)
	for _, inner := range block.Body.Blocks {
		r.log.fail("Unsupported block type", fmt.Sprintf("%s has no blocks in it.%s", kind.withArticle("A"), blockHint(inner.Type)), inner.DefRange())
	}
	for _, name := range sortedAttrs(block.Body) {
		if attr := block.Body.Attributes[name]; kind.attrs[name] != nil || !r.readMetaArgument(g, kind, attr, ctx) {
			r.evalAttribute(g, kind, attr, ctx)
		}
	}
	r.setLabelAttribute(g, kind, block)
	r.checkRequired(g, kind)
	if r.log.diags[before:].HasErrors() {
		return nil
	}
	if kind.Secret != nil {
		for _, attr := range kind.Secret(g.Attrs) {
			g.Secret = append(g.Secret, attr)
			g.Withheld = deleteName(g.Withheld, attr)
			delete(g.SecretEntries, attr)
			delete(g.Masked, attr)
		}
	}
	slices.Sort(g.Withheld)
	slices.Sort(g.Secret)
	g.Secret = slices.Compact(g.Secret)
	r.exprs.secrets.annotate(g)
	if len(g.unknownAttrs) > 0 {
		r.qualifyNames(g, kind)
		g.Key = keyIfKnown(g, kind)
		return g
	}
	r.validateGlyph(g, kind, block, ctx)
	if r.log.diags[before:].HasErrors() {
		return nil
	}
	r.warnOfCRShebangs(g)
	r.qualifyNames(g, kind)
	parts := kind.Identity(g.Attrs)
	r.checkIdentity(g, kind, parts)
	g.Key = kind.KeyOf(g.Attrs)
	return g
}

// setLabelAttribute sets the kind's LabelAttr to the block's label, unless the block sets that attribute itself.
func (r *glyphReader) setLabelAttribute(g *Glyph, kind *kindInfo, block *hclsyntax.Block) {
	if kind.LabelAttr == "" {
		return
	}
	if _, written := g.Where(kind.LabelAttr); written {
		return
	}
	g.Attrs[kind.LabelAttr] = g.Label
	g.setAttrRange(kind.LabelAttr, block.LabelRanges[0])
}

// qualifyNames prefixes the current module's path to the name of a non-global glyph with Kind.Local, like a command,
// and to g's references to such glyphs.
func (r *glyphReader) qualifyNames(g *Glyph, kind *kindInfo) {
	if name, ok := g.Attrs[kind.LabelAttr].(string); ok && kind.Local && r.exprs.module.path != "" {
		r.setFormerKeys(g, name)
		if !isGlobal(g) {
			g.Attrs[kind.LabelAttr] = r.exprs.module.path + "/" + name
		}
	}
	r.qualifyKeyReferences(g, kind)
}

// checkRequired reports all missing required arguments in one error.
func (r *glyphReader) checkRequired(g *Glyph, kind *kindInfo) {
	var missing []string
	for _, spec := range kind.Attrs {
		if _, ok := g.Where(spec.Name); spec.Required && !ok {
			missing = append(missing, strconv.Quote(spec.Name))
		}
	}
	switch len(missing) {
	case 0:
	case 1:
		r.log.fail("Missing argument", fmt.Sprintf("%s needs the argument %s.", kind.withArticle("A"), missing[0]), g.At)
	default:
		r.log.fail("Missing arguments", fmt.Sprintf("%s needs the arguments %s.", kind.withArticle("A"), strings.Join(missing, " and ")), g.At)
	}
}

// validateGlyph runs Kind.Check, and reports each problem at its argument, with the values of the variables used there.
func (r *glyphReader) validateGlyph(g *Glyph, kind *kindInfo, block *hclsyntax.Block, ctx *hcl.EvalContext) {
	if kind.Check == nil {
		return
	}
	for _, problem := range kind.Check(g.Attrs) {
		at := g.At
		d := &hcl.Diagnostic{Severity: hcl.DiagError, Summary: problem.Summary, Detail: problem.Detail, Subject: &at}
		if where, ok := g.Where(problem.Attr); ok {
			at = where
		}
		if revealsSecret(g, problem) {
			d.Detail = "The value is sensitive and not shown."
		} else if attr := block.Body.Attributes[problem.Attr]; attr != nil {
			d.Expression, d.EvalContext = attr.Expr, ctx
		}
		r.log.diags = append(r.log.diags, d)
	}
}

// revealsSecret reports whether a problem's message could reveal a sensitive value.
func revealsSecret(g *Glyph, problem Problem) bool {
	return slices.ContainsFunc(g.Secret, func(name string) bool {
		return name == problem.Attr || containsValue(problem.Detail, g.Attrs[name])
	})
}

// containsValue reports whether text contains any string or map key of value.
func containsValue(text string, value any) bool {
	return !AllTexts(value, func(part string) bool { return part == "" || !strings.Contains(text, part) })
}

// readChecks reads a leaf's check blocks. See addCheck for duplicates.
func (r *glyphReader) readChecks(blocks []*hclsyntax.Block, leaf string) []*Glyph {
	var all []*Glyph
	for _, block := range blocks {
		label, ok := r.log.requireLabel(block)
		if !ok {
			continue
		}
		kind := r.checkKinds[label]
		if kind == nil {
			known := slices.Sorted(maps.Keys(r.checkKinds))
			r.log.fail("Unknown check", fmt.Sprintf("There is no check %q; there are %s.%s", label, strings.Join(known, ", "), didYouMean(label, known)), block.LabelRanges[0])
			continue
		}
		for _, g := range r.evalInstances(block, kind, label) {
			g.Leaf = leaf
			all = r.addCheck(all, g, kind)
		}
	}
	return all
}

// addCheck appends g to all, unless an identical check is there. A different check with the same key is an error,
// unless its headers differ.
func (r *glyphReader) addCheck(all []*Glyph, g *Glyph, kind *kindInfo) []*Glyph {
	at := slices.IndexFunc(all, func(o *Glyph) bool { return o.Key == g.Key })
	if at < 0 || len(g.unknownAttrs) > 0 {
		return append(all, g)
	}
	other := all[at]
	if !reflect.DeepEqual(g.Attrs["headers"], other.Attrs["headers"]) { // needs its own key: keys omit headers, which may be sensitive
		g.Key += "'"
		return r.addCheck(all, g, kind)
	}
	if CID(kind.Kind, g) != CID(kind.Kind, other) {
		r.log.failConflict(g.At, other.At, "Duplicate check", fmt.Sprintf("The check %s stands twice in the leaf %q, with different contents. Remove one of the two.", g.Key, g.Leaf))
	}
	other.mergeSecrets(g)
	return all
}
