package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// withLabels describes each change whose key is hard to read by the header of its block, like `line "root"`. The
// journal stores no labels, so a removed glyph gets none.
func (p *Plan) withLabels(changes []port.Change) []port.Change {
	for i := range changes {
		c := &changes[i]
		if g := p.InForce(c.Key); g != nil && needsLabel(g) {
			c.Description = cmp.Or(c.Description, p.redactor().Redact(blockHeader(g)))
		}
	}
	return changes
}

// needsLabel reports whether a glyph's key has escapes or a pattern in place of the block's label.
func needsLabel(g *scrolls.Glyph) bool {
	if strings.Contains(string(g.Key), "%") {
		return g.Label != "" && !slices.Contains(g.Key.Parts(), g.Label)
	}
	return g.Attrs["match"] != nil && !strings.Contains(string(g.Key), ":"+g.Label)
}

func blockHeader(g *scrolls.Glyph) string {
	if g.Each != "" {
		return fmt.Sprintf("%s %q[%q]", g.Kind, g.Label, g.Each)
	}
	return fmt.Sprintf("%s %q", g.Kind, g.Label)
}
