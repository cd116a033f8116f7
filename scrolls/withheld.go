package scrolls

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"
)

// withheldMark is the cty mark on a value from a file that is not world-readable. golem hides it like a sensitive
// value. The user did not ask for that, so the mark causes no error of the load. A file that gets the value is private.
type withheldMark struct{}

func isOnlyWithheld(marks cty.ValueMarks) bool {
	_, has := marks[withheldMark{}]
	return has && len(marks) == 1
}

// evalPublic is eval for an argument that golem must print, like when. It drops withheldMark if it is the only mark.
func (e *evaluator) evalPublic(expr hcl.Expression, ctx *hcl.EvalContext) (cty.Value, bool) {
	value, ok := e.eval(expr, ctx)
	if bare, marks := value.UnmarkDeep(); isOnlyWithheld(marks) {
		return bare, ok
	}
	return value, ok
}

// IsSensitive reports whether an argument is sensitive, and not merely hidden because it is in Withheld.
func (g *Glyph) IsSensitive(attr string) bool {
	return slices.Contains(g.Secret, attr) && !slices.Contains(g.Withheld, attr)
}

func (g *Glyph) hasSensitive() bool { return slices.ContainsFunc(g.Secret, g.IsSensitive) }

func deleteName(names []string, name string) []string {
	return slices.DeleteFunc(names, func(other string) bool { return other == name })
}
