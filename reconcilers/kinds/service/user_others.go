package service

import (
	"context"
	"maps"
	"slices"

	"golem/internal/lists"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// This file finds the units that start and stop together with a user's unit.

// related groups the units in userUnit.Others by the reason why they start or stop with the unit.
type related struct {
	triggers   []string // sockets, timers and paths that would start the unit again
	dependents []string // they need the unit
	rivals     []string // they stop when the unit starts
	unneeded   []string // they started with the unit, and nothing else needs them
	needed     bool     // a dependent is declared running
}

// declaredStateOf returns the state that any scroll declares for a user's unit; "" for none.
func declaredStateOf(w *port.World, user, id string) string {
	return wishOf(w.Declares(userSort, user+"/"+id)).state
}

// LookFor reads the state of a user's unit. It queries related units only if golem may start or stop something.
func (userUnits) LookFor(ctx context.Context, w *port.World, v userUnitView) (userUnit, error) {
	now, err := userUnits{}.Look(ctx, w, v.Resource)
	if err != nil || now.Unknown {
		return now, err
	}
	state := ""
	if len(v.Set) > 0 {
		state = wishOf(v.Glyph).state
	}
	hasNothingToStart := state == "running" && now.Running && len(v.Left.With) == 0
	hasNothingToStop := state == "" && !v.Left.Started
	if hasNothingToStart || hasNothingToStop {
		return now, nil
	}
	return now, now.readOthers(ctx, w, v.Left.userUnitEffects)
}

// readOthers reads the units that a start or a stop of the unit affects.
func (u *userUnit) readOthers(ctx context.Context, w *port.World, notes userUnitEffects) error {
	find, user := lookupOf(ctx, w, u.manager), u.manager.User
	declaredRunning := func(id string) bool { return declaredStateOf(w, user, id) == "running" }
	beside, err := relatedUnits(find, u.unit, slices.Concat(u.unit.TriggeredBy, u.unit.RequiredBy))
	if err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(beside)) {
		switch trigger := slices.Contains(u.unit.TriggeredBy, id); {
		case !beside[id].Running(), trigger && declaredRunning(id):
		case trigger:
			u.triggers = append(u.triggers, id)
		default:
			u.dependents, u.needed = append(u.dependents, id), u.needed || declaredRunning(id)
		}
	}
	rivals, err := relatedUnits(find, u.unit, u.unit.Rivals())
	if err != nil {
		return err
	}
	u.rivals = slices.Sorted(maps.Keys(rivals))
	served, err := servedBy(find, u.unit)
	if err != nil {
		return err
	}
	if u.Idle, err = idleFor(find, allOf(served, []string{u.unit.ID})); err != nil {
		return err
	}
	noted, err := find(slices.Concat(notes.With, notes.Pulled)...)
	if err != nil {
		return err
	}
	running := func(ids []string) []string {
		return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return !noted[id].Running() })
	}
	unneeded := map[string]*systemd.Unit{}
	for _, id := range slices.DeleteFunc(running(notes.Pulled), declaredRunning) {
		unneeded[id] = noted[id]
	}
	err = spareNeeded(find, unneeded, func(o *systemd.Unit) bool {
		return o.Running() && o.ID != u.unit.ID && !slices.Contains(u.dependents, o.ID)
	})
	u.unneeded = slices.Sorted(maps.Keys(unneeded))
	u.Others = allOf(served, u.triggers, u.dependents, u.rivals, u.unneeded, running(notes.With))
	return err
}

// idleFor lists the stopped dependencies of the given units. It omits slices, which also hold unrelated units.
func idleFor(find lookup, ids []string) (idle []string, err error) {
	found, err := find(ids...)
	if err != nil {
		return nil, err
	}
	for _, u := range found {
		pulls, err := pulledBy(find, u)
		if err != nil {
			return nil, err
		}
		idle = allOf(idle, pulls)
	}
	return slices.DeleteFunc(lists.Without(idle, ids), func(id string) bool { return systemd.Suffix(id) == "slice" }), nil
}

// servedBy lists the running services of a socket, and the running units that need them; nil for another type of unit.
func servedBy(find lookup, u *systemd.Unit) ([]string, error) {
	if u.Suffix() != "socket" {
		return nil, nil
	}
	served, err := relatedUnits(find, u, u.Triggers)
	return slices.Sorted(maps.Keys(served)), err
}

// planOthers sets u.Others to the related units that will run after the change. u is the target state. The arguments
// are the unit's current state and the declared state: "running", "stopped" or "".
func (u *userUnit) planOthers(w *port.World, now userUnit, state string) {
	var stops, starts []string
	if now.up() && !u.up() {
		stops = now.dependents
	}
	if state == "stopped" {
		stops = allOf(stops, now.triggers)
		u.With = allOf(now.With, stops)
	}
	if !u.up() {
		stops, u.Pulled = allOf(stops, now.unneeded), nil
	}
	if state == "running" && now.unit != nil {
		if !now.Running {
			stops, u.Pulled = now.rivals, allOf(now.Pulled, now.Idle)
		}
		// A socket cannot start while its service is running.
		starts = slices.DeleteFunc(slices.Clone(now.With), func(id string) bool {
			return declaredStateOf(w, now.manager.User, id) != "" || (now.Running && systemd.Suffix(id) == "socket")
		})
		u.With = nil
	}
	u.Others = allOf(lists.Without(now.Others, stops), starts)
}

// listOthers returns the plan's entries for the related units that a change starts or stops.
func listOthers(c single.Change[userUnit]) []port.UnitEffect {
	user, name := splitResource(c.Resource)
	var effects []port.UnitEffect
	listUnit := func(do, id, reason string) {
		effects = append(effects, port.UnitEffect{Do: do, Unit: shownName(user + "/" + id), Key: c.Glyph.Key, Reason: reason})
	}
	for _, id := range lists.Without(c.From.Others, c.To.Others) {
		switch {
		case slices.Contains(c.From.triggers, id):
			listUnit("stop", id, "it would start "+name+" again")
		case slices.Contains(c.From.dependents, id):
			listUnit("stop", id, "it needs "+name+", and stops with it")
		case slices.Contains(c.From.rivals, id):
			listUnit("stop", id, "it cannot run together with "+name)
		default:
			listUnit("stop", id, "started with "+name+", and nothing needs it any more")
		}
	}
	for _, id := range lists.Without(c.To.Others, c.From.Others) {
		listUnit("start", id, "golem stopped it with "+name)
	}
	if c.To.Running && !c.From.Running {
		for _, id := range c.From.Idle {
			listUnit("start", id, name+" pulls it in")
		}
	}
	return effects
}

// allOf returns the sorted union of the lists, or nil if it is empty.
func allOf(lists ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}
