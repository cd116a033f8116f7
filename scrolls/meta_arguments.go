package scrolls

import (
	"fmt"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/gocty"
)

// metaArguments are the arguments that every kind of glyph accepts. Messages leave out refuse, which is for modules.
var metaArguments = []string{"for_each", "when", "on_undeclare", "protect", "moved_from"}

// readMetaArgument reads attr into g if it is refuse or one of the metaArguments, and reports whether it was.
func (r *glyphReader) readMetaArgument(g *Glyph, kind *kindInfo, attr *hclsyntax.Attribute, ctx *hcl.EvalContext) bool {
	if kind.isData {
		return false
	}
	switch attr.Name {
	case "for_each", "when":
		return true // evaluator.instances has already evaluated these
	case "protect", "on_undeclare", "moved_from", "refuse":
		if kind.isCheck {
			return false
		}
	default:
		return false
	}
	value, ok := r.exprs.evalPublic(attr.Expr, ctx)
	if !ok {
		return true
	}
	if r.exprs.recordIfUnknown(value, attr.Expr) {
		return true
	}
	wrong := func(summary, detail string) bool {
		r.log.fail(summary, detail, attr.Expr.Range())
		return true
	}
	if value.ContainsMarked() {
		return wrong("Argument is sensitive", fmt.Sprintf("%q says what golem does, which is shown; it cannot come from a sensitive value.", attr.Name))
	}
	switch {
	case attr.Name == "protect":
		if value.IsNull() {
			return true
		}
		is, err := convert.Convert(value, cty.Bool)
		if err != nil || is.IsNull() || !is.IsKnown() {
			return wrong("Wrong type of value", fmt.Sprintf("protect is true or false; %s is given.", describeValue(value)))
		}
		g.Protect = is.True()
		return true
	case value.IsNull():
		return true
	case attr.Name == "refuse":
		refusal, isValid := refusalOf(value)
		if !isValid {
			return wrong("Wrong type of value", `refuse is null, or like { harm = "one sentence", cures = ["input = true"] }.`)
		}
		if !usesComputedNames(attr.Expr) || !r.usesDefaultsForHost() {
			g.Refusal = refusal
		}
		return true
	case value.Type() != cty.String || !value.IsKnown():
		return wrong("Wrong type of value", fmt.Sprintf("%q is a text; %s is given.", attr.Name, describeValue(value)))
	case attr.Name == "on_undeclare":
		switch text := value.AsString(); text {
		case "give-back":
		case "leave":
			g.OnUndeclare = text
		default:
			return wrong("Invalid value", fmt.Sprintf(`%q is not valid. Write "give-back" to restore the original, or "leave" to leave everything as it is.`, text))
		}
		return true
	}
	return r.readMovedFrom(g, kind, attr, Key(value.AsString()))
}

// readMovedFrom records the glyph's previous key. Only kinds with Kind.Renames accept moved_from: other keys name a
// resource on the host, and do not change when a block is renamed.
func (r *glyphReader) readMovedFrom(g *Glyph, kind *kindInfo, attr *hclsyntax.Attribute, key Key) bool {
	switch {
	case !kind.Renames:
		r.log.fail("moved_from is not needed for this kind", fmt.Sprintf("You can rename, regroup and move the block of %s into a module as it is. If the thing itself has a new name on "+
			"the host, golem removes the old one and creates the new one.", kind.withArticle("a")), attr.NameRange)
	case key.Kind() != kind.Name || len(key.Parts()) == 0:
		r.log.fail("Not a key", fmt.Sprintf("%q is not the key of %s, like %s.", key, kind.withArticle("a"), MakeKey(kind.Name, "old-label")), attr.Expr.Range())
	default:
		g.MovedFrom = key
	}
	return true
}

// A Refusal is the value of the argument refuse: a harm that the glyph would do, and the lines that each end the refusal.
type Refusal struct {
	Harm  string   `json:"harm" cty:"harm"`
	Cures []string `json:"cures" cty:"cures"`
}

func refusalOf(value cty.Value) (refusal *Refusal, isValid bool) {
	refusal = &Refusal{}
	typed, err := convert.Convert(value, cty.Object(map[string]cty.Type{"harm": cty.String, "cures": cty.List(cty.String)}))
	return refusal, err == nil && gocty.FromCtyValue(typed, refusal) == nil && refusal.Harm != "" && len(refusal.Cures) > 0
}
