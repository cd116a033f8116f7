package plan

import (
	"slices"

	"golem/reconcilers/port"
)

// A command glyph that is run by its trigger counts as changed, so it sets off the triggers that watch it. Only
// triggers declared below the command are set off, so a chain has no cycle and fires in one pass (docs/design/triggers.md).

// canStartChain reports whether firing t can set off other triggers.
func canStartChain(t port.Trigger) bool { return t.Action == "run" }

// isTriggeredBy reports whether firing leader sets off t. leader must be declared above t.
func (t Trigger) isTriggeredBy(leader Trigger) bool {
	return canStartChain(leader.Trigger) && t.Glyph.Key != leader.Glyph.Key && t.Matches(leader.Glyph.Key)
}

// Followers returns the triggers that become pending when leader reruns its command glyph. These are the triggers that
// watch the glyph and come after leader in the list.
func Followers(triggers []Trigger, leader Trigger) (all []Trigger) {
	if !canStartChain(leader.Trigger) {
		return nil
	}
	at := slices.IndexFunc(triggers, func(t Trigger) bool { return t.ID() == leader.ID() })
	for _, t := range triggers[at+1:] {
		if t.isTriggeredBy(leader) {
			all = append(all, t)
		}
	}
	return all
}

// Followers calls [Followers] with the plan's triggers.
func (p *Plan) Followers(leader Trigger) (all []Trigger) {
	return Followers(p.Triggers, leader)
}
