package plan

import (
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/scrolls"
	"golem/state"
)

// This file fills Plan.Due. It plays the run through with the same queue that the run uses.

func (pl *planner) openQueue() {
	pl.shareQueue()
	pl.listUnproven()
	pl.postponeLeftTriggers()
	pl.queue = pl.plan.NewQueue()
	pl.World.Due = pl.queue
	pl.problems.addUncounted(pl.queue.DecodeNotes(pl.snap.UnitsRan, pl.World.Host.BootID))
	pl.listUnwatchedUnits()
}

// postponeLeftTriggers lets a trigger from an earlier run wait for a later leaf that requests it again, so that the trigger
// never fires on bytes that this run replaces. The pending checks of the trigger's leaf wait for that action, too.
func (pl *planner) postponeLeftTriggers() {
	p := pl.plan
	for _, t := range p.Triggers {
		isPending := func(d state.Due) bool { return d.Leaf == t.Leaf }
		if t.Left || !t.startsProgram() || !slices.ContainsFunc(p.LeftDue, isPending) {
			continue
		}
		at := slices.IndexFunc(p.Leaves, func(l *Leaf) bool { return l.Path == t.Leaf && !l.GoesOn })
		requests := func(leaf *Leaf) bool {
			return slices.ContainsFunc(leaf.Turns, func(turn *port.Turn) bool { return turn.Step != nil && pl.setsOff(turn.Step, t) })
		}
		if at < 0 || !slices.ContainsFunc(p.Leaves[at+1:], requests) {
			continue
		}
		p.postponed = append(p.postponed, t.dueID())
		for _, c := range p.ChecksOf(t.Leaf) {
			p.postponed = append(p.postponed, due.ID{Leaf: c.Leaf, Name: c.Name()})
		}
	}
}

// scheduleTriggersOf schedules the triggers that fire during a leaf, or a part of it, and at its end.
func (pl *planner) scheduleTriggersOf(leaf *Leaf) {
	if len(pl.plan.Triggers) == 0 {
		return
	}
	first := len(pl.plan.Due)
	var requested []Trigger
	for _, t := range leaf.Turns {
		pl.scheduleTriggers(pl.plan.WaitingBefore(pl.queue, leaf.Path, t), false)
		requested = append(requested, pl.requestTriggers(t)...)
	}
	if leaf.GoesOn {
		pl.group = nil
		return
	}
	if pl.joinGroup(leaf, requested) {
		return
	}
	pl.scheduleTriggers(pl.plan.Waiting(pl.queue, leaf.Path, false), false)
	pl.beginGroup(leaf, requested, first)
}

// scheduleLateTriggers schedules the triggers that fire at the end of the run, after the cleanup.
func (pl *planner) scheduleLateTriggers() {
	for _, t := range pl.plan.Wave {
		pl.requestTriggers(t)
	}
	pl.scheduleTriggers(pl.plan.Waiting(pl.queue, "", true), true)
}

// requestTriggers requests and returns the triggers that t sets off. If t starts a unit, that serves the unit's triggers.
func (pl *planner) requestTriggers(t *port.Turn) (requested []Trigger) {
	if t.Step == nil {
		return nil
	}
	for _, part := range t.Step.Glyphs {
		for _, trigger := range pl.plan.Triggers {
			if t.ReadsChanges && trigger.Glyph.Key == part.Key {
				pl.queue.Serve(trigger.dueID(), due.Restart)
			}
			if trigger.isCalledByPart(t.Step, part) {
				pl.queue.Request(trigger.dueID(), due.Cause{Key: string(part.Key)})
				requested = append(requested, trigger)
			}
		}
	}
	return requested
}

// scheduleTriggers appends the triggers that still wait to Plan.Due, with their predicted effects.
func (pl *planner) scheduleTriggers(fire []Trigger, late bool) {
	pl.World.AfterPrograms = pl.World.AfterPrograms || slices.ContainsFunc(fire, Trigger.startsProgram)
	for _, t := range fire {
		if !pl.queue.Waits(t.dueID()) {
			continue
		}
		for _, follower := range pl.plan.Followers(t) {
			pl.queue.Request(follower.dueID(), due.Cause{Key: string(t.Glyph.Key)})
		}
		d := Due{Trigger: t, Late: late, whyPending: pl.plan.pendingReason(t.dueID())}
		if !pl.foretell(&d, t) {
			return
		}
		if d.Effect == nil && t.Removed {
			pl.queue.Clear(t.dueID())
			continue
		}
		pl.serve(&d, t)
		pl.plan.Due = append(pl.plan.Due, d)
	}
}

// foretell sets the action that d takes for a waiting trigger, and its effect. It reports whether that succeeded.
func (pl *planner) foretell(d *Due, waiting Trigger) bool {
	if d.Action != due.Restart && pl.queue.NeedsRestart(waiting.dueID()) {
		d.Action, d.Because, d.isCause = due.Restart, nil, nil
	}
	effect, err := port.TypeOf(d.Sort).Triggers.Foretell(pl.Context, pl.World, d.Glyph, d.Resource, d.Action)
	d.Effect = effect
	pl.problems.addUncounted(err)
	return err == nil
}

// serve lets d's action serve a waiting trigger and the others of its unit, and gives the reason. A restart names only
// the changes that ask for a restart.
func (pl *planner) serve(d *Due, waiting Trigger) {
	id := waiting.dueID()
	for _, c := range pl.queue.AskingFor(id, d.Action) {
		if key := scrolls.Key(c.Key); key != "" && !d.isCause[key] {
			putLazy(&d.isCause, key, true)
			d.Because = append(d.Because, key)
		}
	}
	d.Serves = append(d.Serves, pl.queue.Serve(id, d.Action)...)
	if len(d.Because) > 0 {
		d.firstCause = port.DescriptionOf(pl.plan.InForce(d.Because[0]))
	}
	if d.Effect != nil {
		d.Effect.Key, d.Effect.Reason = d.Glyph.Key, port.JoinReasons(d.reason(), d.Effect.Reason)
	}
}
