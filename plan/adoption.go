package plan

import (
	"fmt"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// markAdoptions marks the changes that take over an existing resource because of an adopt block. It skips glyphs that
// are managed already.
func (pl *planner) markAdoptions() {
	named := map[scrolls.Key]*scrolls.Glyph{}
	for _, g := range pl.allGlyphs {
		if g.AdoptAt != nil && pl.applied[g.Key] == nil {
			named[g.Key] = g
		}
	}
	for _, leaf := range pl.plan.Leaves {
		for _, t := range leaf.Turns {
			for i := range t.Changes {
				if g := named[t.Changes[i].Key]; g != nil {
					pl.markAdoption(g, &t.Changes[i])
					delete(named, g.Key) // only the first leaf of a shared key adopts it
				}
			}
		}
	}
}

// markAdoption marks c as an adoption, or records an error if the resource does not exist.
func (pl *planner) markAdoption(g *scrolls.Glyph, c *port.Change) {
	if c.Op != state.Install || !c.There {
		pl.problems.addPlacedUncounted(scrolls.PlacedProblem{At: *g.AdoptAt, Problem: scrolls.Problem{
			Summary: "Nothing to adopt",
			Detail:  fmt.Sprintf("There is no %s to take over. If golem is to create it, remove the adopt block.", c.Key),
		}})
		return
	}
	c.Adopts = true
	switch {
	case c.SaysAdopted:
	case c.Effect == port.EffectRecord:
		c.Reason = "adopted: " + c.Reason
	default:
		c.Reason = withPrefix("adopted, and changed", c.Reason)
	}
}
