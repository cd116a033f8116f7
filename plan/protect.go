package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// checkProtection rejects a plan that would remove or destroy a protected glyph. The protect flag comes from the scroll
// or, for a glyph that is no longer declared, from the journal.
func (pl *planner) checkProtection() {
	var removed []string
	for _, leaf := range pl.plan.leavesAndCleanup() {
		for _, t := range leaf.Turns {
			for _, key := range pl.removedProtectedKeys(t) {
				if !slices.Contains(removed, key) {
					removed = append(removed, key)
				}
			}
			for _, g := range t.Set {
				if !cmp.Or(pl.plan.managedGlyphs[g.Key], g).Protect { // for a shared key, use the merged glyph
					continue
				}
				i := slices.IndexFunc(t.Changes, func(c port.Change) bool { return c.Key == g.Key })
				if i >= 0 && t.Changes[i].Destroys {
					pl.addDiagnostic(g, scrolls.Problem{
						Attr: "protect", Summary: "Glyph is protected",
						Detail: fmt.Sprintf("This change would destroy it (%s), and it is protected. To allow that, declare it without protect.",
							cmp.Or(strings.Join(t.Changes[i].Irreversible, "; "), t.Changes[i].Reason)),
					}, nil)
				}
			}
		}
	}
	if len(removed) == 0 || pl.problems.hasUnplaced() {
		return
	}
	format := "%s are protected, and this would remove them"
	if len(removed) == 1 {
		format = "%s is protected, and this would remove it"
	}
	pl.problems.replaceUnplaced(phrases.WithHint(
		fmt.Sprintf("plan: "+format, strings.Join(removed, ", ")),
		"protection outlasts the block: declare it without protect, apply that, and then remove it",
	))
}

// removedProtectedKeys returns the protected keys that t removes; a rename or move does not count. It reads Protect
// from pl.applied, because the step's copy of the glyph may be out of date.
func (pl *planner) removedProtectedKeys(t *port.Turn) []string {
	var keys []string
	if t.Step == nil {
		return nil
	}
	for _, part := range t.Step.Glyphs {
		was, ok := pl.applied[part.Key]
		isRemoved := ok && part.New == nil && !t.Moves[part.Key]
		if isRemoved && was.Glyph.Protect && !slices.ContainsFunc(t.Set, func(g *scrolls.Glyph) bool { return g.MovedFrom == part.Key }) {
			keys = append(keys, string(part.Key))
		}
	}
	return keys
}
