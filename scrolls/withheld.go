package scrolls

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"
)

// withheld is the mark on a value from a protected file: one that not everybody may read. golem prints it no more than a
// sensitive value. But the scroll did not ask for that, so the mark refuses nothing and changes nothing on the host.
type withheld struct{}

// isOnlyWithheld reports whether there is the mark withheld, and no other.
func isOnlyWithheld(marks cty.ValueMarks) bool {
	_, has := marks[withheld{}]
	return has && len(marks) == 1
}

// publicValue is value for an argument that golem has to show, like when. It lets a withheld value pass.
func (l *loader) publicValue(expr hcl.Expression, ctx *hcl.EvalContext) (cty.Value, bool) {
	value, ok := l.value(expr, ctx)
	if bare, marks := value.UnmarkDeep(); isOnlyWithheld(marks) {
		return bare, ok
	}
	return value, ok
}

// IsSensitive reports whether an argument is hidden for more than the mode of a file that it was read from.
func (g *Glyph) IsSensitive(attr string) bool {
	return slices.Contains(g.Secret, attr) && !slices.Contains(g.Withheld, attr)
}

func (g *Glyph) hasSensitive() bool { return slices.ContainsFunc(g.Secret, g.IsSensitive) }

func deleteName(names []string, name string) []string {
	return slices.DeleteFunc(names, func(other string) bool { return other == name })
}
