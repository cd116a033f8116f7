package scrolls

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls/funcs"
)

// evalAttribute evaluates one of the kind's arguments, and stores its value in g.
func (r *glyphReader) evalAttribute(g *Glyph, kind *kindInfo, attr *hclsyntax.Attribute, ctx *hcl.EvalContext) {
	spec := kind.attrs[attr.Name]
	g.setAttrRange(attr.Name, attr.Expr.Range())
	if text, ok := r.literalString(attr.Expr, spec); ok {
		if g.Attrs[attr.Name] = text; spec.Secret {
			g.Secret = append(g.Secret, attr.Name)
		}
		return
	}
	evaluated, ok := r.exprs.evalCached(attr.Expr, ctx)
	if !ok {
		return
	}
	marked := evaluated.value
	value, marks := marked.UnmarkDeep()
	secret := len(marks) > 0 || spec.Secret
	if !value.IsNull() {
		r.recordExposure(g, spec, attr, ctx, marks)
	}
	if r.exprs.recordIfUnknown(value, attr.Expr) {
		g.unknownAttrs = append(g.unknownAttrs, attr.Name)
		return
	}
	if value.IsNull() && !spec.Null {
		g.deleteAttrRange(attr.Name)
		return
	}
	spec = spec.asNameList(value)
	typed, why := convertTo(value, spec, secret)
	if why != "" {
		wanted := describeType(spec.Type)
		if spec.OrString {
			wanted = "a string or " + wanted
		}
		r.log.fail("Wrong type of value", fmt.Sprintf("The argument %q of %s is %s; %s.%s", attr.Name, kind.withArticle("a"),
			wanted, why, withLeadingSpace(spec.Hint)), attr.Expr.Range())
		return
	}
	if secret && spec.DisplayOnly {
		g.Attrs[attr.Name] = r.exprs.publicText(attr.Expr, ctx)
		return
	}
	if secret {
		g.Secret = append(g.Secret, attr.Name)
		g.recordGeneratedSecrets(marks)
	}
	if len(marks) > 0 && !spec.Secret {
		g.recordSecretEntries(attr.Name, marked)
		if isOnlyWithheld(marks) {
			g.Withheld = append(g.Withheld, attr.Name)
		}
		if spec.Exposed == InContent && !spec.File {
			r.exprs.recordMasked(g, attr, ctx)
		}
	}
	isPath := (spec.File || spec.Folder) && typed.Type() == cty.String
	if r.opts.Offline && isPath && r.exprs.isRemotePath(typed.AsString()) {
		g.unknownAttrs, r.unknown.reasons = append(g.unknownAttrs, attr.Name), append(r.unknown.reasons, offlineReason)
		return
	}
	if spec.File && !(spec.URL && strings.Contains(typed.AsString(), "://")) {
		r.hashFileAttr(g, attr, spec, typed.AsString(), secret)
		return
	}
	if spec.Folder && typed.Type() == cty.String {
		r.hashFolderAttr(g, attr, typed.AsString(), secret)
		return
	}
	g.Attrs[attr.Name] = fromCty(typed)
}

// literalString returns the value of a string literal without evaluating it, as a fast path for most arguments. It
// returns false if the argument needs a full evaluation.
func (r *glyphReader) literalString(expr hclsyntax.Expression, spec *Attr) (string, bool) {
	template, ok := expr.(*hclsyntax.TemplateExpr)
	takesString := spec.Type == cty.String && !spec.File && !spec.Folder
	if !ok || !template.IsStringLiteral() || !takesString {
		return "", false
	}
	literal, ok := template.Parts[0].(*hclsyntax.LiteralValueExpr)
	if !ok || literal.Val.Type() != cty.String {
		return "", false
	}
	text := literal.Val.AsString()
	return text, len(text)+valueCost <= r.budget.limits.valueSize
}

// convertTo converts a value to the attribute's type. If that fails, it returns the reason.
func convertTo(value cty.Value, spec *Attr, secret bool) (cty.Value, string) {
	if spec.OrString && value.Type() == cty.String {
		return value, ""
	}
	given := describeType(value.Type()) + " is given"
	if spec.Exact && !value.Type().Equals(spec.Type) {
		return value, given
	}
	typed, err := funcs.Convert(value, spec.Type)
	switch {
	case err != nil && !secret && !value.Type().IsPrimitiveType() && !spec.Type.IsPrimitiveType(): // an element has the wrong type
		return value, fmt.Sprintf("%s: %s", given, describeConversionError(err))
	case err != nil:
		return value, given
	case !typed.IsWhollyKnown():
		return value, "its value is not known"
	case !numbersInRange(typed):
		return value, "the given number is out of range"
	}
	return typed, ""
}

// maxExponent bounds the binary exponent of numbers. No setting needs a larger one, and printing such a number could
// exhaust memory.
const maxExponent = 1024

// numbersInRange reports whether all numbers in v are finite and within maxExponent.
func numbersInRange(v cty.Value) bool {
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

// hashFileAttr hashes the file that an attribute names, and stores its path, hash and size as the attribute's value.
func (r *glyphReader) hashFileAttr(g *Glyph, attr *hclsyntax.Attribute, spec *Attr, name string, secret bool) {
	op := diskHash
	if spec.Directory && name != "" { // an empty variable must not copy the scroll's own directory
		op = DiskContent
	}
	answer, err := r.exprs.queryDisk(op, name, "")
	if err == nil && len(answer.Files) != 1 {
		err = errors.New("the host told nothing of it")
	}
	if err != nil {
		r.log.fail("Source cannot be read", fmt.Sprintf("%s: %s.", quoteUnlessSecret(name, "The file", secret), err), attr.Expr.Range())
		return
	}
	r.noteCRSource(answer, name, secret, attr.Expr.Range())
	sum, size := answer.Files[0].SHA256, answer.Files[0].Size
	r.files.digest.addSum("file", r.exprs.digestName(name), sum)
	ref := map[string]any{"path": name, "sha256": sum, "size": json.Number(strconv.FormatInt(size, 10))}
	if answer.Found {
		ref["directory"] = true
	}
	if spec.Exposed == InContent && answer.IsOutside {
		ref[SourceIsClosed] = answer.IsClosed
	}
	if spec.Exposed == InContent && answer.HasKey {
		ref[SourceHasKey] = true
	}
	g.Attrs[attr.Name] = ref
	if g.Files == nil {
		g.Files = map[string]string{}
	}
	g.Files[attr.Name] = r.exprs.glyphFilePath(name)
}

// fromCty converts a cty value to the Go types that Attrs holds.
func fromCty(v cty.Value) any {
	switch t := v.Type(); {
	case v.IsNull():
		return nil
	case t == cty.String:
		return v.AsString()
	case t == cty.Bool:
		return v.True()
	case t == cty.Number:
		return formatNumber(v.AsBigFloat())
	case t.IsObjectType() || t.IsMapType():
		object := map[string]any{}
		for it := v.ElementIterator(); it.Next(); {
			key, value := it.Element()
			object[key.AsString()] = fromCty(value)
		}
		return object
	default:
		list := []any{}
		for it := v.ElementIterator(); it.Next(); {
			_, value := it.Element()
			list = append(list, fromCty(value))
		}
		return list
	}
}

// formatNumber formats f with the fewest digits that represent it exactly.
func formatNumber(f *big.Float) json.Number {
	if f.IsInt() {
		i, _ := f.Int(nil)
		return json.Number(i.String())
	}
	return json.Number(f.Text('g', -1))
}
