package scrolls

import (
	"fmt"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

// metaArguments are the arguments that every kind of glyph accepts.
var metaArguments = []string{"for_each", "when", "on_undeclare", "protect", "moved_from"}

// readMetaArgument reads attr into g if it is one of the metaArguments, and reports whether it was.
func (l *loader) readMetaArgument(g *Glyph, kind *kindInfo, attr *hclsyntax.Attribute, ctx *hcl.EvalContext) bool {
	if kind.isData {
		return false
	}
	switch attr.Name {
	case "for_each", "when":
		return true // loader.instances has already evaluated these
	case "protect", "on_undeclare", "moved_from":
		if kind.isCheck {
			return false
		}
	default:
		return false
	}
	value, ok := l.evalPublic(attr.Expr, ctx)
	if !ok {
		return true
	}
	if l.recordIfUnknown(value, attr.Expr) {
		return true
	}
	wrong := func(summary, detail string) bool {
		l.fail(summary, detail, attr.Expr.Range())
		return true
	}
	if value.IsMarked() {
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
	case value.Type() != cty.String || !value.IsKnown():
		return wrong("Wrong type of value", fmt.Sprintf("%q is a text; %s is given.", attr.Name, describeValue(value)))
	case attr.Name == "on_undeclare":
		switch text := value.AsString(); text {
		case "give-back":
		case "leave":
			g.OnUndeclare = text
		default:
			return wrong("Unknown word", fmt.Sprintf(`%q is not valid. Write "give-back" to restore the original, or "leave" to leave everything as it is.`, text))
		}
		return true
	}
	return l.readMovedFrom(g, kind, attr, Key(value.AsString()))
}

// readMovedFrom records the glyph's previous key. Only kinds with Kind.Renames accept moved_from: other keys name a
// resource on the host, and do not change when a block is renamed.
func (l *loader) readMovedFrom(g *Glyph, kind *kindInfo, attr *hclsyntax.Attribute, key Key) bool {
	switch {
	case !kind.Renames:
		l.fail("Not needed here", fmt.Sprintf("You can rename, regroup and move the block of %s into a module as it is. If the thing itself has a new name on "+
			"the host, golem removes the old one and creates the new one.", kind.withArticle("a")), attr.NameRange)
	case key.Kind() != kind.Name || len(key.Parts()) == 0:
		l.fail("Not a key", fmt.Sprintf("%q is not the key of %s, like %s.", key, kind.withArticle("a"), MakeKey(kind.Name, "old-label")), attr.Expr.Range())
	default:
		g.MovedFrom = key
	}
	return true
}

// checkMoveCycles rejects glyphs whose moved_from arguments form a cycle.
func (l *loader) checkMoveCycles(byKey map[Key]*Glyph) {
	reported := map[*Glyph]bool{}
	for _, g := range l.result.Glyphs() {
		seen := map[*Glyph]bool{}
		for at := g; at != nil && !reported[at] && at.MovedFrom != "" && at.MovedFrom != at.Key; at = byKey[at.MovedFrom] {
			if !seen[at] {
				seen[at] = true
				continue
			}
			other := byKey[at.MovedFrom]
			for round := at; !reported[round]; round = byKey[round.MovedFrom] {
				reported[round] = true
			}
			detail := fmt.Sprintf("%s has moved_from %s, and that leads back to the first. Remove one moved_from, or apply the scroll with a third "+
				"label in between.", at.Key, other.Key)
			if at.At == other.At {
				l.fail("Circle of moved_from", detail, at.At)
			} else {
				l.failConflict(at.At, other.At, "Circle of moved_from", detail)
			}
			break
		}
	}
}
