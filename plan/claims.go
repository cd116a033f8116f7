package plan

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"golem/state"
)

// findNewClaims sets Plan.NewClaims.
func (pl *planner) findNewClaims() {
	held, claims := pl.snap.Claims[pl.Lineage], state.Claims{}
	maps.Copy(claims, held)
	if pl.selection == nil {
		clear(claims)
	}
	for _, leaf := range pl.Scroll.Leaves {
		switch {
		case !pl.plan.Whole(leaf.Path):
		case len(leaf.Claims) == 0 || len(leaf.Glyphs) == 0:
			delete(claims, leaf.Path)
		default:
			claims[leaf.Path] = leaf.Claims
		}
	}
	if !maps.EqualFunc(held, claims, slices.Equal) {
		pl.plan.NewClaims = claims
		pl.World.Host.Trace.Lose(errors.New("the claims have changed"))
	}
}

// warnOfHeldClaims warns once of each word that a selected leaf claims, and that another scroll on the host holds.
func (pl *planner) warnOfHeldClaims() {
	holders := map[string]string{}
	for _, lineage := range slices.Sorted(maps.Keys(pl.snap.Claims)) {
		for _, words := range pl.snap.Claims[lineage] {
			for _, word := range words {
				givesKeys := slices.ContainsFunc(pl.plan.HandOvers, func(h HandOverView) bool { return h.From == lineage })
				if lineage != pl.Lineage && !givesKeys {
					holders[word] = lineage
				}
			}
		}
	}
	for _, leaf := range pl.plan.Leaves {
		for _, word := range leaf.Claims {
			if holder, isHeld := holders[word]; isHeld {
				delete(holders, word)
				pl.plan.Warnings = append(pl.plan.Warnings, Warning{leaf.Path, validUTF8(word), "claims", fmt.Sprintf(
					"The scroll %q on this host also claims %q, and only one can have it. Change one of the two.", holder, word)})
			}
		}
	}
}
