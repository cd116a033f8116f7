package plan

import (
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// A command that runs by its trigger has changed, so it makes the triggers due that name it. That holds only for those below it
// in the scroll: a chain then has no circle, and one pass fires all of it (ADR 0092).

// leads reports whether a trigger's run can make others due.
func leads(t port.Trigger) bool { return t.Action == "run" }

// follows reports whether a trigger names the glyph of a leader above it.
func (t Trigger) follows(leader Trigger) bool {
	return leads(leader.Trigger) && t.Glyph.Key != leader.Glyph.Key && t.Matches(leader.Glyph.Key)
}

// Followers lists the triggers that become due when one has fired.
func (p *Plan) Followers(leader Trigger) (all []Trigger) {
	if !leads(leader.Trigger) {
		return nil
	}
	at := slices.IndexFunc(p.Triggers, func(t Trigger) bool { return t.ID() == leader.ID() })
	for _, t := range p.Triggers[at+1:] {
		if t.follows(leader) {
			all = append(all, t)
		}
	}
	return all
}

// makeDue notes that a key's change makes a trigger due.
func (m *maker) makeDue(t Trigger, because scrolls.Key) {
	d := m.due[t.ID()]
	if d == nil {
		d = &Due{Trigger: t}
		m.due[t.ID()] = d
	}
	d.Because = append(d.Because, because)
}
