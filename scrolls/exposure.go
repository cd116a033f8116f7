package scrolls

import (
	"cmp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// IsPublic reports whether every user of the host can read the argument's value, whatever else the glyph says.
func (a *Attr) IsPublic() bool { return a.Exposed != "" && a.Exposed != InContent }

// An Exposure is a sensitive value in an argument that is public. It has the source text for a refusal's advice, and no secret.
type Exposure struct {
	Attr string `json:"Attr"`
	// Reference is the first sensitive string that the argument refers to, like var.password, or "".
	Reference string `json:"Reference,omitempty"`
	// Unmarked is the argument's expression with nonsensitive() around each sensitive reference, or "".
	Unmarked string `json:"Unmarked,omitempty"`
}

// Exposure returns the exposure of an argument, if the load found one.
func (g *Glyph) Exposure(attr string) (e Exposure, isExposed bool) {
	if at := slices.IndexFunc(g.Exposures, func(e Exposure) bool { return e.Attr == attr }); at >= 0 {
		return g.Exposures[at], true
	}
	return e, false
}

// recordExposure adds an Exposure to g if a public argument has a sensitive value, which may be unknown.
func (r *glyphReader) recordExposure(g *Glyph, spec *Attr, attr *hclsyntax.Attribute, ctx *hcl.EvalContext, marks cty.ValueMarks) {
	if !spec.IsPublic() || len(marks) == 0 || isOnlyWithheld(marks) {
		return
	}
	e, whole := Exposure{Attr: attr.Name}, attr.Expr.Range()
	if file := r.files.byName[whole.Filename]; file != nil {
		var unmarked strings.Builder
		done := whole.Start.Byte
		for _, traversal := range attr.Expr.Variables() {
			value, diags := traversal.TraverseAbs(ctx)
			at := traversal.SourceRange()
			if diags.HasErrors() || !value.HasMark(sensitive) || at.Start.Byte < done {
				continue
			}
			reference := string(at.SliceBytes(file.Bytes))
			if value.Type() == cty.String {
				e.Reference = cmp.Or(e.Reference, reference)
			}
			unmarked.WriteString(string(file.Bytes[done:at.Start.Byte]) + "nonsensitive(" + reference + ")")
			done = at.End.Byte
		}
		source := string(whole.SliceBytes(file.Bytes))
		mayHaveLiteral := strings.Contains(source, "sensitive(")
		if unmarked.Len() > 0 && !mayHaveLiteral && !strings.Contains(source, "\n") {
			e.Unmarked = unmarked.String() + string(file.Bytes[done:whole.End.Byte])
		}
	}
	g.Exposures = append(g.Exposures, e)
}
