package scrolls

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// evalGlyphBlock returns one glyph for each instance of a block. It omits instances whose when is false, and stops at
// the first error.
func (l *loader) evalGlyphBlock(block *hclsyntax.Block) []*Glyph {
	label, ok := l.requireLabel(block)
	if !ok {
		return nil
	}
	return l.evalInstances(block, l.kinds[block.Type], label)
}

func (l *loader) evalInstances(block *hclsyntax.Block, kind *kindInfo, label string) []*Glyph {
	var all []*Glyph
	each := block.Body.Attributes["for_each"]
	isNamedByLabel := kind.LabelAttr != "" && !kind.Divided && block.Body.Attributes[kind.LabelAttr] == nil
	if each != nil && isNamedByLabel {
		l.fail("Missing argument", fmt.Sprintf("A label is the same for all that for_each makes, and would name them all: write %s = … with each.key in it.", kind.LabelAttr), each.NameRange)
		return nil
	}
	unknownBefore := l.unknownForEach
	instances := l.instances(block)
	if len(instances) == 0 {
		l.recordSkipped(block, l.ctx)
	}
	for _, i := range instances {
		if i.isDisabled {
			l.recordSkipped(block, i.ctx)
			continue
		}
		if !i.hasKey && !l.countDeclared(1, block.DefRange()) {
			return all
		}
		g := l.evalGlyph(block, kind, label, i.ctx)
		if g == nil {
			return all // the other instances would repeat the error
		}
		if len(g.unknownAttrs) > 0 {
			l.recordSkipped(block, i.ctx)
		}
		g.Each = i.key
		if !kind.isCheck {
			g.Uses = l.glyphUses(block, kind, i)
		}
		all = append(all, g)
	}
	l.previewBlock(block, kind, instances, l.unknownForEach > unknownBefore)
	return all
}

// evalGlyph evaluates one instance of a block. It returns nil after recording an error.
func (l *loader) evalGlyph(block *hclsyntax.Block, kind *kindInfo, label string, ctx *hcl.EvalContext) *Glyph {
	g := &Glyph{
		Kind: kind.Name, Version: kind.Version, Label: label, Attrs: Attrs{}, At: block.DefRange(),
		attrRanges: make([]attrRange, 0, len(block.Body.Attributes)+1),
	}
	before := len(l.diags)
	for _, inner := range block.Body.Blocks {
		l.fail("Unsupported block type", fmt.Sprintf("%s has no blocks in it.%s", kind.withArticle("A"), hintFor(blockHints, inner.Type)), inner.DefRange())
	}
	for _, name := range sortedAttrs(block.Body) {
		if attr := block.Body.Attributes[name]; kind.attrs[name] != nil || !l.readMetaArgument(g, kind, attr, ctx) {
			l.evalAttribute(g, kind, attr, ctx)
		}
	}
	l.setLabelAttribute(g, kind, block)
	l.checkRequired(g, kind)
	if l.diags[before:].HasErrors() {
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
	l.secrets.annotate(g)
	if len(g.unknownAttrs) > 0 {
		l.qualifyNames(g, kind)
		g.Key = keyIfKnown(g, kind)
		return g
	}
	l.validateGlyph(g, kind, block, ctx)
	if l.diags[before:].HasErrors() {
		return nil
	}
	l.qualifyNames(g, kind)
	parts := kind.Identity(g.Attrs)
	l.checkIdentity(g, kind, parts)
	g.Key = kind.KeyOf(g.Attrs)
	return g
}

// appendWithImplied appends g to all, together with the glyphs that it implies (see Kind.Brings).
func (l *loader) appendWithImplied(all []*Glyph, g *Glyph) []*Glyph {
	kind := l.kinds[g.Kind]
	if kind.Brings == nil {
		return append(all, g)
	}
	var after []*Glyph
	for _, b := range kind.Brings(g.Attrs) {
		switch {
		case b.Joins:
		case b.After:
			after = append(after, l.impliedGlyph(g, b))
		default:
			all = append(all, l.impliedGlyph(g, b))
		}
	}
	return append(append(all, g), after...)
}

// impliedGlyph builds a glyph that g implies (see Kind.Brings). It inherits g's position, protect and on_undeclare.
func (l *loader) impliedGlyph(g *Glyph, b Brought) *Glyph {
	own := l.kinds[b.Kind]
	with := &Glyph{
		Kind: own.Name, Version: own.Version, Key: own.KeyOf(b.Attrs), Label: g.Label, Attrs: b.Attrs, At: g.At,
		Protect: g.Protect, OnUndeclare: g.OnUndeclare, Each: g.Each, Leaf: g.Leaf,
	}
	if len(g.Secret) > 0 && !b.Public { // any attribute may derive from g's sensitive values
		with.Secret, with.SecretParts, with.SecretPieces = slices.Sorted(maps.Keys(b.Attrs)), g.SecretParts, g.SecretPieces
	}
	return with
}

// setLabelAttribute sets the kind's LabelAttr to the block's label, unless the block sets that attribute itself.
func (l *loader) setLabelAttribute(g *Glyph, kind *kindInfo, block *hclsyntax.Block) {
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
func (l *loader) qualifyNames(g *Glyph, kind *kindInfo) {
	if name, ok := g.Attrs[kind.LabelAttr].(string); ok && kind.Local && l.module.path != "" {
		l.setFormerKeys(g, name)
		if !isGlobal(g) {
			g.Attrs[kind.LabelAttr] = l.module.path + "/" + name
		}
	}
	l.qualifyKeyReferences(g, kind)
}

// checkRequired reports all missing required arguments in one error.
func (l *loader) checkRequired(g *Glyph, kind *kindInfo) {
	var missing []string
	for _, spec := range kind.Attrs {
		if _, ok := g.Where(spec.Name); spec.Required && !ok {
			missing = append(missing, strconv.Quote(spec.Name))
		}
	}
	switch len(missing) {
	case 0:
	case 1:
		l.fail("Missing argument", fmt.Sprintf("%s needs the argument %s.", kind.withArticle("A"), missing[0]), g.At)
	default:
		l.fail("Missing arguments", fmt.Sprintf("%s needs the arguments %s.", kind.withArticle("A"), strings.Join(missing, " and ")), g.At)
	}
}

// validateGlyph runs Kind.Check, and reports each problem at its argument, with the values of the variables used there.
func (l *loader) validateGlyph(g *Glyph, kind *kindInfo, block *hclsyntax.Block, ctx *hcl.EvalContext) {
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
		l.diags = append(l.diags, d)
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
