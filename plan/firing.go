package plan

import (
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/scrolls"
)

// This file selects the triggers to fire, for the plan and for the run.

func (t Trigger) dueID() due.ID { return due.ID{Leaf: t.Leaf, Name: t.Name()} }

// unit returns the name of the unit that the trigger reloads or restarts, or "".
func (t Trigger) unit() string {
	isOnUnit := t.Action == due.Reload || t.Action == due.Restart
	if !isOnUnit || port.TypeOf(t.Sort).FiresAsStep(t.Glyph) {
		return ""
	}
	if unit := port.UnitOf(t.Sort, t.Resource); unit != "" {
		return unit
	}
	return port.ResourceName(t.Sort, t.Resource) // a user's unit
}

// NewQueue returns the queue with which a run of the plan begins. It has the triggers and checks that earlier runs left.
func (p *Plan) NewQueue() *due.Queue {
	q := &due.Queue{}
	for _, t := range p.Triggers {
		if unit := t.unit(); unit != "" {
			q.AddToUnit(t.dueID(), unit, t.Action, t.Left)
		}
	}
	for _, d := range p.LeftDue {
		id := due.ID{Leaf: d.Leaf, Name: d.Name}
		for _, cause := range append(slices.Clip(p.unprovenCauses[id]), due.Cause{}) {
			q.Request(id, cause)
		}
		if unit := q.UnitOf(id); unit != nil && WasLive(d) && len(p.unprovenCauses[id]) > 0 {
			unit.NoteEarlierRun()
		}
	}
	for _, id := range p.postponed {
		q.Postpone(id)
	}
	return q
}

// Waiting selects the triggers for the end of leaf, or for the end of the run if late is set. They are in source order, and
// include those that an earlier one will set off (see Followers). An earlier one's action may also serve a later one.
func (p *Plan) Waiting(q *due.Queue, leaf string, late bool) []Trigger {
	return selectTriggers(p.Triggers, func(t Trigger) bool { return q.Waits(t.dueID()) }, leaf, late)
}

func selectTriggers(triggers []Trigger, waits func(Trigger) bool, leaf string, late bool) (fire []Trigger) {
	for _, t := range triggers {
		isHere := !t.Left && (late || t.Leaf == leaf)
		if isHere && (waits(t) || slices.ContainsFunc(fire, t.isTriggeredBy)) {
			fire = append(fire, t)
		}
	}
	return fire
}

// Firing is like Plan.Waiting for callers without a queue. The due callback reports whether a trigger ID is pending.
// The second result lists the triggers that can be skipped because their unit restarts anyway.
func Firing(triggers []Trigger, due func(name string) bool, leaf string, late bool) (fire, met []Trigger) {
	all := selectTriggers(triggers, func(t Trigger) bool { return due(t.ID()) }, leaf, late)
	for _, t := range all {
		restarts := func(o Trigger) bool {
			isSameUnit := o.Sort == t.Sort && o.Resource == t.Resource
			return isSameUnit && o.Action == "restart" && due(o.ID())
		}
		if t.Action != "restart" && slices.ContainsFunc(all, restarts) {
			met = append(met, t)
		} else {
			fire = append(fire, t)
		}
	}
	return fire, met
}

// Firing calls [Firing] with the plan's triggers.
func (p *Plan) Firing(due func(name string) bool, leaf string, late bool) (fire, met []Trigger) {
	return Firing(p.Triggers, due, leaf, late)
}

// FiringBefore is like WaitingBefore for callers without a queue.
func (p *Plan) FiringBefore(due func(name string) bool, leaf string, turns ...*port.Turn) []Trigger {
	return p.selectBefore(func(t Trigger) bool { return due(t.ID()) }, leaf, turns)
}

// WaitingBefore returns the waiting triggers of command glyphs that must fire before the given turns, instead of at the
// leaf's end. A command runs early if a turn starts a unit that watches it and is declared below it, so that the unit
// starts with the command's result. If an early command watches another waiting command, the watched one runs first.
func (p *Plan) WaitingBefore(q *due.Queue, leaf string, turns ...*port.Turn) []Trigger {
	return p.selectBefore(func(t Trigger) bool { return q.Waits(t.dueID()) }, leaf, turns)
}

func (p *Plan) selectBefore(waits func(Trigger) bool, leaf string, turns []*port.Turn) []Trigger {
	var starting []scrolls.Key
	for _, t := range turns {
		if t.ReadsChanges && t.Step != nil {
			for _, part := range t.Step.Glyphs {
				starting = append(starting, part.Key)
			}
		}
	}
	if len(starting) == 0 {
		return nil
	}
	var before []Trigger
	for _, command := range slices.Backward(selectTriggers(p.Triggers, waits, leaf, false)) {
		if !command.runsCommand() || !waits(command) { // a chained trigger that is not pending yet waits for the leaf's end
			continue
		}
		at := slices.IndexFunc(p.Triggers, func(t Trigger) bool { return t.Glyph == command.Glyph })
		unitNeedsIt := slices.ContainsFunc(p.Triggers[at+1:], func(t Trigger) bool {
			unitStarts := t.Leaf == leaf && !t.runsCommand() && slices.Contains(starting, t.Glyph.Key)
			return unitStarts && t.Matches(command.Glyph.Key)
		})
		if unitNeedsIt || slices.ContainsFunc(before, func(t Trigger) bool { return t.isTriggeredBy(command) }) {
			before = slices.Insert(before, 0, command)
		}
	}
	return before
}
