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
	// usesDefaultsForHost is dataReader.usesDefaultsForHost, which newDataReader sets.
	usesDefaultsForHost func() bool

	// The treeReader sets formerPaths and enclosingUses as it enters a scroll block. enclosingUses are the outputs that the
	// for_each and when of the enclosing blocks use.
	formerPaths   formerPaths
	enclosingUses []OutputUse
	skipped       []Skipped // Scroll.Skipped
	isSkipped     map[Skipped]bool
	openBlocks    []Undecided // Leaf.openBlocks of the current leaf
	crSources     []crProgram // of the current glyph
	// disabled and disabledInModules are Scroll.Disabled and Scroll.DisabledInModules.
	disabled, disabledInModules int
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
	isNamed := r.checkInstancesAreNamed(block, kind)
	unknownBefore := r.unknown.forEachCount
	instances := r.exprs.instances(block)
	if len(instances) == 0 {
		r.recordSkipped(block, r.exprs.ctx)
	}
	if r.unknown.forEachCount > unknownBefore {
		r.recordOpenBlock(block, kind, r.exprs.ctx)
	}
	for _, i := range instances {
		if i.isDisabled {
			r.recordDisabled(block, i.ctx)
			continue
		}
		if !i.hasKey && !r.budget.countDeclared(1, block.DefRange()) {
			return all
		}
		glyphs, ok := r.evalGlyphs(block, kind, label, i.ctx)
		if !ok || !isNamed {
			return all // the other instances would repeat the error
		}
		if len(glyphs) == 0 || len(glyphs[0].unknownAttrs) > 0 {
			r.recordSkipped(block, i.ctx)
		}
		for _, g := range glyphs {
			if g.Each = i.key; g.Key == "" {
				r.recordOpenBlock(block, kind, i.ctx)
			}
			if !kind.isCheck {
				g.Uses = r.glyphUses(block, kind, i)
			} else if r.exprs.hasStandIns {
				g.Uses = onlyStandIns(r.glyphUses(block, kind, i))
			}
		}
		all = append(all, glyphs...)
	}
	r.previewBlock(block, kind, instances, r.unknown.forEachCount > unknownBefore)
	return all
}

// checkInstancesAreNamed records an error and returns false if the instances of a block would all have its label as their name.
func (r *glyphReader) checkInstancesAreNamed(block *hclsyntax.Block, kind *kindInfo) bool {
	if !kind.lacksInstanceNames(block) {
		return true
	}
	detail := "A label is the same for all that for_each makes, and would name them all. Write " + kind.LabelAttr
	if kind.attrs[kind.LabelAttr].Several {
		detail += fmt.Sprintf(` = each.key. Or drop for_each, and write %s = ["a", "b"].`, kind.LabelAttr)
	} else {
		detail += " = each.key, or a text with ${each.key} in it."
	}
	r.log.fail("Missing argument", detail, block.Body.Attributes["for_each"].NameRange)
	return false
}

// evalGlyphs evaluates one instance of a block, which is one glyph unless its name is a list. ok is false after an error.
func (r *glyphReader) evalGlyphs(block *hclsyntax.Block, kind *kindInfo, label string, ctx *hcl.EvalContext) (all []*Glyph, ok bool) {
	g := &Glyph{
		Kind: kind.Name, Version: kind.Version, Label: label, Attrs: Attrs{}, At: block.DefRange(),
		attrRanges: make([]attrRange, 0, len(block.Body.Attributes)+1),
	}
	before := len(r.log.diags)
	for _, inner := range block.Body.Blocks {
		r.log.fail("Unsupported block type", fmt.Sprintf("%s has no blocks in it.%s", kind.withArticle("A"), blockHint(inner.Type)), inner.DefRange())
	}
	for _, name := range r.countingAttrs(block, kind, ctx) {
		if attr := block.Body.Attributes[name]; kind.attrs[name] != nil {
			r.evalAttribute(g, kind, attr, ctx)
		} else if !r.readMetaArgument(g, kind, attr, ctx) {
			r.readUnknownAttribute(g, kind, block, attr, ctx)
		}
	}
	r.setLabelAttributes(g, kind, block)
	if kind.lacksInstanceNames(block) { // the label is not meant as the name, so do not judge it
		delete(g.Attrs, kind.LabelAttr)
		g.unknownAttrs = append(g.unknownAttrs, kind.LabelAttr)
	}
	r.checkRequired(g, kind)
	r.checkNameList(g, kind)
	isWhole := !r.log.diags[before:].HasErrors()
	if kind.Normalize != nil && len(g.unknownAttrs) == 0 {
		kind.Normalize(g.Attrs)
	}
	r.markSecrets(g, kind)
	r.warnOfCRShebangs(g)
	all = kind.splitByName(g, block)
	for _, one := range all {
		if !isWhole || (len(one.unknownAttrs) > 0 && r.unknown.followsError) {
			r.validateKnownArguments(one, kind, block, ctx)
		}
		if isWhole {
			r.finishGlyph(one, kind, block, ctx)
		}
	}
	return all, !r.log.diags[before:].HasErrors()
}

// markSecrets records which arguments of g are sensitive.
func (r *glyphReader) markSecrets(g *Glyph, kind *kindInfo) {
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
}

// finishGlyph validates a glyph whose arguments have no errors, and sets its key.
func (r *glyphReader) finishGlyph(g *Glyph, kind *kindInfo, block *hclsyntax.Block, ctx *hcl.EvalContext) {
	if len(g.unknownAttrs) > 0 {
		r.qualifyNames(g, kind)
		g.Key = keyIfKnown(g, kind)
		return
	}
	if problems := kind.problemsOf(g); len(problems) > 0 {
		r.reportProblems(g, problems, block, ctx)
		return
	}
	r.warnOfShellWords(g, kind)
	r.qualifyNames(g, kind)
	parts := kind.Identity(g.Attrs)
	r.checkIdentity(g, kind, parts)
	g.Key = kind.KeyOf(g.Attrs)
}

// setLabelAttributes gives the block's label to the attributes that default to it, unless the block sets them itself.
func (r *glyphReader) setLabelAttributes(g *Glyph, kind *kindInfo, block *hclsyntax.Block) {
	for i := range kind.Attrs {
		name := kind.Attrs[i].Name
		if !kind.takesLabel(&kind.Attrs[i], g.Label) {
			continue
		}
		if _, written := g.Where(name); !written {
			g.Attrs[name] = g.Label
			g.setAttrRange(name, block.LabelRanges[0])
		}
	}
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
	lines := ""
	for i := range kind.Attrs {
		spec := &kind.Attrs[i]
		if _, ok := g.Where(spec.Name); spec.isNeeded() && !ok {
			missing, lines = append(missing, strconv.Quote(spec.Name)), lines+"\n  "+spec.Name+" = "+exampleValue(spec)
		}
	}
	switch len(missing) {
	case 0:
	case 1:
		r.log.fail("Missing argument", fmt.Sprintf("%s needs the argument %s. Write:%s", kind.withArticle("A"), missing[0], lines), g.At)
	default:
		r.log.fail("Missing arguments", fmt.Sprintf("%s needs the arguments %s. Write:%s", kind.withArticle("A"), strings.Join(missing, " and "), lines), g.At)
	}
}

// reportProblems reports each problem of Kind.Check at its argument, with the values of the variables used there.
func (r *glyphReader) reportProblems(g *Glyph, problems []Problem, block *hclsyntax.Block, ctx *hcl.EvalContext) {
	for _, problem := range problems {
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
// unless its headers or its environment differ.
func (r *glyphReader) addCheck(all []*Glyph, g *Glyph, kind *kindInfo) []*Glyph {
	at := slices.IndexFunc(all, func(o *Glyph) bool { return o.Key == g.Key })
	if at < 0 || len(g.unknownAttrs) > 0 {
		return append(all, g)
	}
	other := all[at]
	differs := func(attr string) bool { return !reflect.DeepEqual(g.Attrs[attr], other.Attrs[attr]) }
	if differs("headers") || differs("env") { // needs its own key: keys omit these, which may be sensitive
		g.Key += "'"
		return r.addCheck(all, g, kind)
	}
	if CID(kind.Kind, g) != CID(kind.Kind, other) {
		r.log.failConflict(g.At, other.At, "Duplicate check", fmt.Sprintf("The check %s stands twice in the leaf %q, with different contents. Remove one of the two.", g.Key, g.Leaf))
	}
	other.mergeSecrets(g)
	return all
}
