package service

import (
	"encoding/json"
	"slices"

	"golem/reconcilers/system/systemd"
	"golem/state"
)

// This file keeps a repair from changing what an undo restores. If somebody disables a unit that was enabled before
// golem, the repair enables it again. That is not golem's change, and an undo must leave the unit enabled.

// withoutDrift takes a unit's links before and after an action. It returns the links from before, as they would have been
// without the changes by hand that the action has repaired.
func (t *turn) withoutDrift(before, after []systemd.Link) []systemd.Link {
	wasAddedByHand := func(l systemd.Link) bool { return t.isReapplied(l) && !has(after, l) && !hasPath(t.did.Made, l) }
	links := slices.DeleteFunc(slices.Clone(before), wasAddedByHand)
	for _, l := range notIn(after, before) {
		if !t.isReapplied(l) || has(t.did.Taken, l) {
			continue
		}
		// If the journal knows no such link, somebody else enabled or masked the unit before the glyph declared that.
		known := slices.Concat(t.found.Links, t.did.Made)
		knowsSuchLinks := slices.ContainsFunc(known, func(other systemd.Link) bool { return other.IsMask() == l.IsMask() })
		if has(known, l) || !knowsSuchLinks {
			links = append(links, l)
		}
	}
	return links
}

// isReapplied reports whether golem has already applied the declared value that governs a link, at a time when the unit existed.
func (t *turn) isReapplied(l systemd.Link) bool {
	if t.layer == nil || t.found == nil {
		return false
	}
	was, is := wishOf(t.layer.Glyph).about(l), t.want.about(l)
	if was == nil || is == nil || *was != *is {
		return false
	}
	var left unitState
	return l.IsMask() || (json.Unmarshal(t.Record.After, &left) == nil && left.File != "")
}

// repairsAStart reports whether a step stopped a unit that somebody had started although it is declared stopped. A
// rollback must not repeat that start.
func repairsAStart(s *state.Step) bool {
	return slices.ContainsFunc(s.Glyphs, func(g state.StepGlyph) bool { return g.Op == state.Repair && wishOf(g.New).state == "stopped" })
}

// originalLinks returns the state of a user's unit that an undo restores, when golem first changes its links. That is the
// current state, unless somebody has changed a declared value by hand.
func originalLinks(v userUnitView) *userUnit {
	from, declared := v.Now, wishOf(v.Old)
	enabledDrifted := declared.enabled != nil && v.Now.Enabled != v.Left.Enabled
	maskedDrifted := declared.masked != nil && v.Now.Masked != v.Left.Masked
	if enabledDrifted || maskedDrifted {
		from = v.Left
	}
	return &userUnit{Enabled: from.Enabled, Masked: from.Masked, Links: from.Links, Dirs: from.Dirs}
}
