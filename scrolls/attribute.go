package scrolls

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/internal/funcs"
)

// attribute evaluates one written attribute.
func (l *loader) attribute(g *Glyph, kind *kindInfo, attr *hclsyntax.Attribute, ctx *hcl.EvalContext) {
	spec := kind.attrs[attr.Name]
	if spec == nil {
		l.unknownAttribute(kind, attr)
		return
	}
	g.writtenAt(attr.Name, attr.Expr.Range())
	if text, ok := l.plainText(attr.Expr, spec); ok {
		if g.Attrs[attr.Name] = text; spec.Secret {
			g.Secret = append(g.Secret, attr.Name)
		}
		return
	}
	evaluated, ok := l.derive(attr.Expr, ctx)
	if !ok {
		return
	}
	marked := evaluated.value
	value, marks := marked.UnmarkDeep()
	secret := len(marks) > 0 || spec.Secret
	if l.leftOpen(value, attr.Expr) {
		g.open = append(g.open, attr.Name)
		return
	}
	if value.IsNull() && !spec.Null {
		g.notWritten(attr.Name)
		return
	}
	typed, why := convertTo(value, spec, secret)
	if why != "" {
		l.fail("Wrong type of value", fmt.Sprintf("The argument %q of %s is %s; %s.%s", attr.Name, kind.one("a"),
			article(spec.Type), why, spaced(spec.Hint)), attr.Expr.Range())
		return
	}
	if secret {
		g.Secret = append(g.Secret, attr.Name)
		g.noteOrigins(marks)
	}
	if len(marks) > 0 && !spec.Secret {
		g.noteSecretEntries(attr.Name, marked)
		if isOnlyWithheld(marks) {
			g.Withheld = append(g.Withheld, attr.Name)
		}
		if spec.Exposed == InContent && !spec.File {
			l.noteMasked(g, attr, ctx)
		}
	}
	if l.o.Offline && (spec.File || spec.Folder) && typed.Type() == cty.String && l.onHost(typed.AsString()) {
		g.open, l.missed = append(g.open, attr.Name), append(l.missed, offlineReason)
		return
	}
	if spec.File && !(spec.URL && strings.Contains(typed.AsString(), "://")) {
		l.file(g, attr, typed.AsString(), secret)
		return
	}
	if spec.Folder && typed.Type() == cty.String {
		l.folder(g, attr, typed.AsString(), secret)
		return
	}
	g.Attrs[attr.Name] = plain(typed)
}

// plainText returns the text of an argument that is nothing but that. Most are, and there is nothing to evaluate.
func (l *loader) plainText(expr hclsyntax.Expression, spec *Attr) (string, bool) {
	template, ok := expr.(*hclsyntax.TemplateExpr)
	if !ok || !template.IsStringLiteral() || spec.Type != cty.String || spec.File || spec.Folder {
		return "", false
	}
	literal, ok := template.Parts[0].(*hclsyntax.LiteralValueExpr)
	if !ok || literal.Val.Type() != cty.String {
		return "", false
	}
	text := literal.Val.AsString()
	return text, len(text)+valueCost <= l.may.value
}

// unknownAttribute notes an argument that the kind does not have.
func (l *loader) unknownAttribute(kind *kindInfo, attr *hclsyntax.Attribute) {
	known := slices.Clone(metaArguments)
	switch {
	case kind.check:
		known = []string{"for_each", "when"}
	case kind.data:
		known = nil
	}
	for name := range kind.attrs {
		known = append(known, name)
	}
	l.fail("Unsupported argument", fmt.Sprintf("%s has no argument %q.%s", kind.one("A"), attr.Name, insteadOf(attr.Name, known)), attr.NameRange)
}

// convertTo converts a value to what the attribute holds, or says why it cannot.
func convertTo(value cty.Value, spec *Attr, secret bool) (cty.Value, string) {
	given := article(value.Type()) + " is given"
	if spec.Exact && !value.Type().Equals(spec.Type) {
		return value, given
	}
	typed, err := funcs.Convert(value, spec.Type)
	switch {
	case err != nil && !secret && !value.Type().IsPrimitiveType() && !spec.Type.IsPrimitiveType(): // what is wrong is inside
		return value, fmt.Sprintf("%s: %s", given, inside(err))
	case err != nil:
		return value, given
	case !typed.IsWhollyKnown():
		return value, "its value is not known"
	case !spellable(typed):
		return value, "a number beyond measure is given"
	}
	return typed, ""
}

// maxExponent bounds numbers, as powers of two: what is larger or finer is no number
// of anything on a host, and would take all memory to spell.
const maxExponent = 1024

// spellable says whether all numbers in a value can be spelled out.
func spellable(v cty.Value) bool {
	ok := true
	_ = cty.Walk(v, func(_ cty.Path, v cty.Value) (bool, error) {
		if !v.IsNull() && v.Type() == cty.Number {
			f := v.AsBigFloat()
			exponent := f.MantExp(nil)
			ok = ok && !f.IsInf() && exponent <= maxExponent && exponent >= -maxExponent
		}
		return ok, nil
	})
	return ok
}

// file puts a local file's hash and size in the place of its name.
func (l *loader) file(g *Glyph, attr *hclsyntax.Attribute, name string, secret bool) {
	answer, err := l.look(diskHash, name, "")
	if err == nil && len(answer.Files) != 1 {
		err = errors.New("the host told nothing of it")
	}
	if err != nil {
		l.fail("Source cannot be read", fmt.Sprintf("%s: %s.", named(name, "The file", secret), err), attr.Expr.Range())
		return
	}
	sum, size := answer.Files[0].SHA256, answer.Files[0].Size
	l.seen.addSum("file", l.noted(name), sum)
	g.Attrs[attr.Name] = map[string]any{"path": name, "sha256": sum, "size": json.Number(strconv.FormatInt(size, 10))}
	if g.Files == nil {
		g.Files = map[string]string{}
	}
	g.Files[attr.Name] = l.located(name)
}

// plain turns a value into what Attrs hold.
func plain(v cty.Value) any {
	switch t := v.Type(); {
	case v.IsNull():
		return nil
	case t == cty.String:
		return v.AsString()
	case t == cty.Bool:
		return v.True()
	case t == cty.Number:
		return number(v.AsBigFloat())
	case t.IsObjectType() || t.IsMapType():
		object := map[string]any{}
		for it := v.ElementIterator(); it.Next(); {
			key, value := it.Element()
			object[key.AsString()] = plain(value)
		}
		return object
	default:
		list := []any{}
		for it := v.ElementIterator(); it.Next(); {
			_, value := it.Element()
			list = append(list, plain(value))
		}
		return list
	}
}

// number spells a number in as few digits as say it exactly.
func number(f *big.Float) json.Number {
	if f.IsInt() {
		i, _ := f.Int(nil)
		return json.Number(i.String())
	}
	return json.Number(f.Text('g', -1))
}
