package scrolls

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// A Preview holds a scroll's glyphs and checks for golem validate --out, without secrets and values that need the host.
type Preview struct {
	// Glyphs and Checks have a token for each sensitive or unknown part of an argument; see Printed. Their Attrs include
	// the meta-arguments, but "when" only if it is unknown. Kind.Check may not have seen them.
	Glyphs, Checks []*Glyph
	// Notes name the blocks that are missing, and the defaults that a host may override.
	Notes []string
}

// Printed replaces the tokens in a text that was made from the preview's glyphs with placeholders for people.
func (*Preview) Printed(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, sensitiveToken, Hidden), unknownToken, Unknown)
}

// Unknown is shown in place of a value that only the host knows.
const Unknown = "(unknown value)"

// addNote adds a note to the preview. p is nil if the load makes no preview.
func (p *Preview) addNote(format string, args ...any) {
	if p != nil {
		p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
	}
}

// previewBlock adds the instances of a glyph or check block to the preview. hasUnknownKeys means that for_each gave none.
func (r *glyphReader) previewBlock(block *hclsyntax.Block, kind *kindInfo, instances []instance, hasUnknownKeys bool) {
	p := r.opts.Preview
	if p == nil || r.log.diags.HasErrors() {
		return
	}
	var values map[string]cty.Value // of a for_each over a map, with tokens
	if attr := block.Body.Attributes["for_each"]; attr != nil {
		if all := (masker{exprs: r.exprs, ctx: r.exprs.ctx}).preview(attr.Expr); isMap(all.Type()) && !all.IsNull() {
			values = all.AsValueMap()
		}
	}
	if hasUnknownKeys {
		if instances = r.instancesWithTokens(values); values == nil {
			r.opts.Preview.addNote("%s %q is missing: its for_each is unknown.", block.Type, joinPath(r.exprs.module.path, block.Labels[0]))
		}
	}
	for _, i := range instances {
		m := masker{exprs: r.exprs, ctx: i.ctx}
		if value, ok := values[i.key]; ok {
			m.maskedVars = map[string]cty.Value{"each": eachValue(cty.StringVal(i.key), value)}
		}
		when := block.Body.Attributes["when"]
		switch {
		case i.isDisabled, when != nil && m.preview(when.Expr).RawEquals(cty.False):
		case kind.isCheck:
			p.Checks = append(p.Checks, r.previewGlyphs(m, block, kind)...)
		default:
			for _, g := range r.previewGlyphs(m, block, kind) {
				p.Glyphs = r.kinds.appendWithImplied(p.Glyphs, g)
			}
		}
	}
}

func isMap(t cty.Type) bool { return t.IsMapType() || t.IsObjectType() }

// instancesWithTokens returns the instances of a for_each over a map whose keys contain tokens.
func (r *glyphReader) instancesWithTokens(values map[string]cty.Value) []instance {
	var all []instance
	for key := range cty.ObjectVal(values).Elements() {
		ctx := r.exprs.ctx.NewChild()
		ctx.Variables = map[string]cty.Value{"each": eachValue(unknownIfToken(key), unknownIfToken(values[key.AsString()]))}
		all = append(all, instance{key: key.AsString(), hasKey: true, ctx: ctx})
	}
	return all
}

func (r *glyphReader) previewGlyphs(m masker, block *hclsyntax.Block, kind *kindInfo) []*Glyph {
	g := &Glyph{Kind: kind.Name, Label: block.Labels[0], Attrs: Attrs{}}
	r.setLabelAttributes(g, kind, block)
	for _, name := range sortedAttrs(block.Body) {
		if name != "for_each" {
			r.previewAttribute(m, g, kind.attrs[name], block.Body.Attributes[name])
		}
	}
	if g.Attrs["when"] == true {
		delete(g.Attrs, "when")
	}
	if _, isToken := g.Attrs["sensitive"].(string); isToken {
		g.Attrs["sensitive"] = true
	}
	if kind.Secret != nil {
		for _, name := range kind.Secret(g.Attrs) {
			if g.Attrs[name] != nil {
				g.Attrs[name] = tokenFor(kind.attrs[name], sensitiveToken)
			}
		}
	}
	slices.Sort(g.Secret)
	all := kind.splitByName(g, block)
	for _, one := range all {
		r.qualifyNames(one, kind)
		one.Key = kind.KeyOf(one.Attrs)
	}
	return all
}

// previewAttribute stores an argument in g. spec is nil for a meta-argument.
func (r *glyphReader) previewAttribute(m masker, g *Glyph, spec *Attr, attr *hclsyntax.Attribute) {
	if spec == nil {
		spec = &Attr{Type: cty.DynamicPseudoType}
	}
	value := m.preview(attr.Expr)
	if value.IsNull() && !spec.Null {
		return
	}
	if spec.Secret {
		value = cty.StringVal(sensitiveToken)
	}
	if actual, _ := attr.Expr.Value(m.ctx); actual.ContainsMarked() || hasToken(value, sensitiveToken) { // an error makes the value unknown
		g.Secret = append(g.Secret, attr.Name)
	}
	value, _ = convertTo(value, spec, false) // a token may have the wrong type; the value is then unchanged
	plain := fromCty(value)
	text, isText := plain.(string)
	isURL := spec.URL && strings.Contains(text, "://")
	namesFile := isText && (spec.File || spec.Folder) && !isURL
	switch {
	case text == sensitiveToken, text == unknownToken:
		g.Attrs[attr.Name] = tokenFor(spec, text)
	case !namesFile:
		g.Attrs[attr.Name] = plain
	case hasAnyToken(value), r.exprs.isRemotePath(text):
		g.Attrs[attr.Name] = tokenFor(spec, text)
	case spec.File:
		r.hashFileAttr(g, attr, spec, text, false)
	default:
		r.hashFolderAttr(g, attr, text, false)
	}
}

// tokenFor returns a value that stands for a whole argument, in the form of that argument.
func tokenFor(spec *Attr, token string) any {
	switch {
	case spec.Type.IsListType(), spec.Type.IsSetType():
		return []any{token}
	case isMap(spec.Type), spec.Folder:
		return map[string]any{token: token}
	}
	return token
}

// previewVariable returns the value of a root variable that got no input. Without the key, golem cannot tell which
// variables an encrypted file sets. It assumes that those are the sensitive ones, and the ones without a default.
func (r *variableReader) previewVariable(v *variable, value cty.Value) cty.Value {
	mayBeEncrypted := r.skippedEncrypted && v.secret
	if value.IsKnown() && !mayBeEncrypted {
		return value
	}
	if value.IsNull() { // the default may still apply
		return cty.UnknownVal(v.typ).Mark(sensitive)
	}
	return cty.UnknownVal(v.typ).RefineNotNull().Mark(sensitive)
}

// previewSecretData returns the value of a sensitive data block that was not read.
func previewSecretData(kind *dataInfo) cty.Value {
	text := cty.UnknownVal(cty.String).RefineNotNull()
	object := map[string]cty.Value{PublicKey: text}
	for _, name := range kind.valueNames {
		object[name] = text.Mark(sensitive)
	}
	return cty.ObjectVal(object)
}
