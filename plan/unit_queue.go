package plan

import (
	"errors"
	"fmt"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// rejectForbiddenRestarts records an error for each trigger whose unit forbids a restart. Such an error leaves out only
// the leaves of the trigger's glyph.
func (pl *planner) rejectForbiddenRestarts() {
	checked := map[scrolls.Key]bool{}
	for _, d := range pl.plan.Due {
		restartsUnit := d.Effect != nil && d.Effect.Do == "restart" && d.Effect.Unit != ""
		if !restartsUnit || checked[d.Effect.Key] {
			continue
		}
		checked[d.Effect.Key] = true
		err := checkRestart(pl.Context, pl.World, d.Effect.Unit)
		if g := pl.findDeclared(d.Effect.Key); g != nil && errors.As(err, new(*port.UnavailableError)) {
			pl.addTurnError(port.Request{Set: []*scrolls.Glyph{g}}, err)
		} else {
			pl.problems.addUncounted(err)
		}
	}
}

// warnOfQueuedActions warns of the stops and restarts that would kill golem itself, and of those that a killed run has left.
func (pl *planner) warnOfQueuedActions() {
	var warned []string
	warnOf := func(leaf string, effect port.UnitEffect, isByPackage bool) {
		takesDown := effect.Do == "stop" || effect.Do == "restart"
		if !takesDown || effect.Todo != "" || slices.Contains(warned, effect.Unit) {
			return
		}
		why, err := whyQueued(pl.Context, pl.World, effect)
		if pl.problems.addUncounted(err); why == "" {
			return
		}
		message := fmt.Sprintf("%s. So golem queues the %s of %s until after its report, and nobody watches it.", why, effect.Do, effect.Unit)
		if isByPackage {
			message = fmt.Sprintf("%s. If the package's script %ss %s, that kills golem. Start golem outside that service: "+
				"systemd-run --wait --pipe --same-dir golem …", why, effect.Do, effect.Unit)
		}
		warned = append(warned, effect.Unit)
		pl.plan.Warnings = append(pl.plan.Warnings, Warning{Leaf: leaf, Key: string(effect.Key), Message: validUTF8(message)})
	}
	for _, leaf := range pl.plan.leavesAndCleanup() {
		for _, t := range leaf.Turns {
			for _, effect := range t.Units {
				warnOf(leaf.Path, effect, port.TraitsOfSort(t.Sort).IsPackage)
			}
		}
	}
	for _, d := range pl.plan.Due {
		if d.Effect != nil {
			warnOf(d.Leaf, *d.Effect, false)
		}
	}
	left, err := systemd.Queued(pl.Context, pl.World.Host)
	pl.problems.addUncounted(err)
	for _, a := range left {
		if !slices.Contains(warned, a.Unit) {
			pl.plan.Warnings = append(pl.plan.Warnings, Warning{Key: a.Unit, Message: fmt.Sprintf(
				"An earlier run has queued its %s. An apply carries that out after its report, and nobody watches it.", a.Verb)})
		}
	}
}
