package plan

import (
	"encoding/json"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/verify/effect"
	"golem/state"
)

// An inferred trigger is a reload_on or restart_on that golem writes by itself, for a service that needs one. From then on,
// the plan and the run treat that trigger like any other (docs/design/effect.md).

// InferredTrigger returns a trigger of a leaf for a unit that the scroll may not declare, or for a program that loads files.
func InferredTrigger(leaf, unit string, t port.Trigger) Trigger {
	inferred := Trigger{Trigger: t, Leaf: leaf, Glyph: triggers.InferredGlyph(unit), Sort: port.UnitSort, Resource: unit, Shared: true, IsInferred: true}
	if inferred.runsCommand() {
		inferred.Glyph = effect.LoaderGlyph(unit)
		inferred.Sort = port.FormOf(inferred.Glyph).Sort
	}
	return inferred
}

// addInferredTriggers gives each change the trigger that the forecast finds missing.
func (pl *planner) addInferredTriggers() {
	p := pl.plan
	var turns []*port.Turn
	isGone := map[string]bool{}
	for _, leaf := range p.Leaves {
		turns, isGone[leaf.Path] = append(turns, leaf.Turns...), leaf.Gone
	}
	mayRemoveUnit := slices.ContainsFunc(turns, func(t *port.Turn) bool { return port.TraitsOfSort(t.Sort).IsPackage && t.Removes() })
	for _, need := range p.forecast.Infer(pl.Context, pl.World, turns) {
		t := p.triggerFor(need.Leaf, need.Units, need.Trigger())
		leavesLast := need.IsRemoval && (isGone[need.Leaf] || mayRemoveUnit) // only the cleanup knows whether the unit goes, too
		switch {
		case t.runsCommand() && pl.hasLeavingCommand(need):
			continue
		case t.runsCommand() && leavesLast:
			t.Leaf, t.Removed = WaveLeaf, true
		case leavesLast:
			t.Leaf, t.Glyph, t.Removed = WaveLeaf, triggers.UnitGlyph(t.Resource), true
		default:
			t.Leaf = pl.leafThatReloads(t)
		}
		p.addInferred(t)
		pl.warnOfPrice(need)
		p.forecast.AddWritten(effect.WrittenTrigger{Watch: triggers.Of(t.Trigger, t.Glyph), Resource: t.Resource})
	}
}

// hasLeavingCommand reports whether the run removes a file together with the command that has loaded the file, and undoes that command.
func (pl *planner) hasLeavingCommand(need effect.Need) bool {
	return need.IsRemoval && slices.ContainsFunc(pl.plan.oldApplied, func(was *state.Applied) bool {
		isUndone := pl.newVersionOf(was) == nil && port.TypeOfGlyph(was.Glyph).FiresAsStep(was.Glyph)
		return isUndone && triggers.OfCommand(was.Glyph).Covers(need.Key)
	})
}

// warnOfPrice tells once what an inferred action costs a client.
func (pl *planner) warnOfPrice(need effect.Need) {
	message := "This rollback repeats the " + need.Action + " of " + need.Units[0] + ". " + need.Price
	if need.Price != "" && !slices.ContainsFunc(pl.plan.Warnings, func(w Warning) bool { return w.Message == message }) {
		pl.plan.Warnings = append(pl.plan.Warnings, Warning{Leaf: need.Leaf, Key: string(need.Key), Message: message})
	}
}

// leafThatReloads returns the leaf for an inferred trigger. That is the change's own leaf, unless a written trigger will act on
// the unit in a later leaf, and no check needs the change before then.
func (pl *planner) leafThatReloads(t Trigger) string {
	p := pl.plan
	indexOf := func(path string) int {
		return slices.IndexFunc(p.Leaves, func(l *Leaf) bool { return l.Path == path && !l.GoesOn })
	}
	for _, written := range p.Triggers {
		isLater := !written.IsInferred && written.Resource == t.Resource && indexOf(written.Leaf) > indexOf(t.Leaf)
		mayWait := isLater && len(p.ChecksOf(t.Leaf)) == 0
		if mayWait && !written.Left && pl.isRequested(written) {
			return written.Leaf
		}
	}
	return t.Leaf
}

// isRequested reports whether a step of the plan sets off a trigger.
func (pl *planner) isRequested(t Trigger) bool {
	return slices.ContainsFunc(pl.plan.Leaves, func(leaf *Leaf) bool {
		return slices.ContainsFunc(leaf.Turns, func(turn *port.Turn) bool { return turn.Step != nil && t.IsCalledBy(turn.Step) })
	})
}

// triggerFor returns a leaf's inferred trigger for a service. units has the service, and then the units that pass an action on to
// it. The trigger belongs to the first of them that the scroll declares, so that it shares the action of the written triggers.
func (p *Plan) triggerFor(leaf string, units []string, watch port.Trigger) Trigger {
	for _, unit := range units {
		if g := p.Declares(port.UnitSort, unit); g != nil {
			t := InferredTrigger(leaf, unit, watch)
			t.Glyph = g
			return t
		}
	}
	return InferredTrigger(leaf, units[0], watch)
}

// addInferred adds a trigger to the plan, or its entries to the leaf's trigger of the same name. It returns the plan's trigger.
func (p *Plan) addInferred(t Trigger) Trigger {
	at := slices.IndexFunc(p.Triggers, func(other Trigger) bool { return other.dueID() == t.dueID() && !other.Left })
	if at < 0 {
		p.Triggers = append(p.Triggers, t)
		return t
	}
	if own := &p.Triggers[at]; own.IsInferred {
		own.On = append(own.On, t.On...)
	} else {
		own.On = slices.Concat(own.On, t.On) // the list is the glyph's
	}
	return p.Triggers[at]
}

// AddTriggerFor adds the trigger for a need that only the run could find, and returns that trigger.
func (p *Plan) AddTriggerFor(need effect.Need) Trigger {
	return p.addInferred(p.triggerFor(need.Leaf, need.Units, need.Trigger()))
}

// restoreInferred adds the inferred trigger that an earlier run has left pending in a leaf that stays.
func (pl *planner) restoreInferred(d state.Due) {
	var body dueBody
	at, isInRun := pl.leafIndex[d.Leaf]
	stays := isInRun && !pl.plan.Leaves[at].Gone
	if stays && json.Unmarshal(d.Body, &body) == nil && body.Inferred != nil {
		pl.plan.addInferred(pl.plan.triggerFor(d.Leaf, []string{body.Resource}, port.Trigger{Action: body.Inferred.Action, On: body.Inferred.On}))
	}
}
