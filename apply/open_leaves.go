package apply

import (
	"context"
	"maps"
	"path"
	"slices"
	"time"

	"golem/apply/overlap"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/verify/checks"
	"golem/reconcilers/verify/effect"
	"golem/state"
)

// A light leaf only writes files, and starts, restarts or reloads units. It stays open during its watch, and the next
// light leaf begins (docs/design/services.md). An open leaf's steps stay intended in the journal, so a recovery undoes all open leaves.

// lightWork is the work of a light leaf, of a group of such leaves, or of a leaf's late triggers.
type lightWork struct {
	leaves   []*plan.Leaf
	turns    []*port.Turn
	triggers []plan.Trigger
	units    []string // the units that the turns and triggers act on
}

// lightWorkOf returns nil unless all leaves of a group are light.
func (x *executor) lightWorkOf(group []*plan.Leaf) *lightWork {
	all := &lightWork{leaves: group}
	for _, leaf := range group {
		work := x.lightWorkOfLeaf(leaf)
		if work == nil {
			return nil
		}
		all.turns, all.units = append(all.turns, work.turns...), append(all.units, work.units...)
		all.triggers = append(all.triggers, work.triggers...)
	}
	return all
}

func (w *lightWork) needs() (all []string) {
	for _, leaf := range w.leaves {
		all = append(all, leaf.Needs...)
	}
	return all
}

// lightWorkOfLeaf returns nil if a leaf must run alone. In a rollback, a light leaf may also remove files and stop units.
func (x *executor) lightWorkOfLeaf(leaf *plan.Leaf) *lightWork {
	hasNoSecondChance := leaf.Policy.OnExhaust == "keep" || leaf.Policy.Retry.MaxAttempts == 1
	movesData := x.mover != nil && slices.Contains(x.mover.waiting, leaf.Path)
	if hasNoSecondChance || movesData || leaf.GoesOn {
		return nil
	}
	work := x.lightTriggersOf(leaf, x.plannedTriggers(leaf.Path))
	if work == nil || sharesChangingKey(x.plan, leaf) || hasNewSource(x.plan, leaf) {
		return nil
	}
	work.turns = leaf.Turns
	if begun := x.unfinishedLeaves[leaf.Path]; begun != nil {
		work.turns = slices.Concat(begun.turns, leaf.Turns)
	}
	for _, t := range work.turns {
		if t.Step == nil {
			continue
		}
		unit := port.UnitOf(t.Sort, t.Resource)
		isOtherKind := unit == "" && t.Sort != port.PathSort
		removesInApply := removesOrStops(t) && x.plan.Back == 0
		if isOtherKind || t.Deferred != nil || removesInApply {
			return nil
		}
		for _, effect := range t.Units {
			work.units = append(append(work.units, effect.Unit), effect.Along...)
		}
		if unit != "" {
			work.units = append(work.units, unit)
		}
	}
	return work
}

// plannedTriggers returns the triggers that the plan fires at the end of a leaf.
func (x *executor) plannedTriggers(leaf string) (triggers []plan.Trigger) {
	for _, d := range x.plan.Due {
		if d.Leaf == leaf && !d.Late {
			triggers = append(triggers, d.Trigger)
		}
	}
	return triggers
}

// lightTriggersOf returns nil unless a leaf has a watch, and all of the given triggers reload or restart units. A leaf that
// may undo an earlier run's change runs alone.
func (x *executor) lightTriggersOf(leaf *plan.Leaf, triggers []plan.Trigger) *lightWork {
	if leaf.Policy.UpTime() == 0 || x.plan.HasUnprovenCause(leaf.Path) {
		return nil
	}
	work := &lightWork{leaves: []*plan.Leaf{leaf}, triggers: triggers}
	for _, t := range triggers {
		unit := port.UnitOf(t.Sort, t.Resource)
		if unit == "" {
			return nil
		}
		work.units = append(work.units, unit)
	}
	for _, d := range x.plan.Due {
		if d.Leaf == leaf.Path && d.Effect != nil && slices.Contains(work.units, d.Effect.Unit) {
			work.units = append(work.units, d.Effect.Along...)
		}
	}
	return work
}

func removesOrStops(t *port.Turn) bool {
	stops := slices.ContainsFunc(t.Units, func(e port.UnitEffect) bool { return stopsUnit(e.Do) })
	disables := t.Sort == port.UnitSort && slices.ContainsFunc(t.Changes, func(c port.Change) bool { return stopsUnit(string(c.Effect)) })
	return t.Removes() || t.Retires || stops || disables
}

// schedule calls run for a leaf, once the open leaves allow that. With light work, it returns as soon as the leaf has to
// wait. isFollowed reports whether the next leaf is light, too. An error comes from the journal, perhaps for an earlier leaf.
func (x *executor) schedule(ctx context.Context, work *lightWork, isFollowed func() bool, run func() error) error {
	s := x.scheduler
	isGoingWell := func() bool { return ctx.Err() == nil && s.err == nil && !s.open.HasFailed() }
	for work != nil && isGoingWell() && x.world.Host.Systemd() {
		hasWatchToShare := !s.open.IsEmpty() || (x.hasWait(work) && isFollowed())
		if !hasWatchToShare || len(x.report.failedNeeds(work.needs())) > 0 {
			break
		}
		s.runUntil(ctx, s.open.OnlyWatch)
		f, err := x.footprintOf(ctx, work)
		if err != nil {
			break // the leaf runs alone, and reports the error if it lasts
		}
		if isGoingWell() && s.open.MayBegin(f) {
			s.begin(x.newTask(work.leaves[0].Path), f, run)
			return nil
		}
		s.runUntil(ctx, func() bool { return s.open.MayBegin(f) }) // the servers may change meanwhile, so look again
	}
	if err := s.finish(ctx); err != nil {
		return err
	}
	return run()
}

// hasWait reports whether light work ends with the watch of a unit, or with the wait before a check over the network.
func (x *executor) hasWait(work *lightWork) bool {
	return len(work.units) > 0 || slices.ContainsFunc(x.plan.AllChecks, func(c plan.Check) bool {
		return checks.AsksNetwork(c.Glyph) && slices.ContainsFunc(work.leaves, func(l *plan.Leaf) bool { return l.Path == c.Leaf })
	})
}

// footprintOf lists the leaves, paths and units that light work touches. A leaf changes itself, and uses the leaves that it
// needs or triggers. It uses the directories above its paths, and the resources that it declares without changing them.
// It also uses the resources of the earlier leaves that its triggers' failure would undo.
func (x *executor) footprintOf(ctx context.Context, work *lightWork) (f overlap.Footprint, err error) {
	leafName := func(path string) string { return host.RecordKey("leaf", path) }
	unitName := func(unit string) string { return host.RecordKey(port.UnitSort, unit) }
	changes, uses := map[string]bool{}, map[string]bool{}
	for _, leaf := range work.leaves {
		changes[leafName(leaf.Path)] = true
	}
	for _, s := range x.stepsThatFired(work.triggers) {
		uses[port.ResourceName(s.Sort, s.Resource)] = true
	}
	var steps []*state.Step
	for _, t := range work.turns {
		names := uses
		if t.Step != nil {
			names, steps = changes, append(steps, t.Step)
		}
		if unit := port.UnitOf(t.Sort, t.Resource); unit != "" {
			names[unitName(unit)] = true
		}
		paths := t.Touches
		if t.Sort == port.PathSort {
			paths = append(slices.Clip(paths), t.Resource)
		}
		for _, p := range paths {
			names[p] = true
			for dir := path.Dir(p); !uses[dir]; dir = path.Dir(dir) {
				uses[dir] = true
			}
		}
	}
	for need := range x.report.needs.all(work.needs()) {
		uses[leafName(need)] = true
	}
	for _, t := range x.plan.Triggers {
		if isRequestedBy(t, steps) {
			uses[leafName(t.Leaf)] = true
		}
	}
	own, related, err := relatedUnits(ctx, x.world, slices.Compact(slices.Sorted(slices.Values(work.units))))
	for _, unit := range own {
		changes[unitName(unit)], f.Servers = true, append(f.Servers, effect.ServerOf(x.world.Host, unit))
	}
	for _, unit := range related {
		uses[unitName(unit)] = true
	}
	f.Changes, f.Uses = slices.Collect(maps.Keys(changes)), slices.Collect(maps.Keys(uses))
	return f, err
}

// stepsThatFired returns the steps of the finished leaves whose changes the triggers bring to their units.
func (x *executor) stepsThatFired(triggers []plan.Trigger) (steps []*state.Step) {
	for _, t := range triggers {
		for _, leaf := range x.triggers.FiredBy(dueIDOf(t), due.Restart) {
			if run := x.history.finished[leaf]; run != nil {
				steps = append(steps, run.done...)
			}
		}
	}
	return steps
}

// newTask returns a task with its own leafState.
func (x *executor) newTask(leaf string) *task {
	own := x.newSavedState()
	leave := func(hasEnded bool) {
		x.swapState(own)
		if !hasEnded {
			x.monitor.SuspendLeaf(leaf)
		}
	}
	return &task{path: leaf, world: x.world, enter: func() func(bool) {
		x.swapState(own)
		x.monitor.ResumeLeaf(leaf)
		return leave
	}}
}

// awaitEarlierLeaves waits until the leaves before the running one have ended. If one of them was undone, the leaf
// repeats its watch and its checks, because it may have relied on that leaf without saying so.
func (x *executor) awaitEarlierLeaves(ctx context.Context, leaves []string) error {
	leaf := leaves[0]
	if err := x.scheduler.awaitTurn(ctx); err != nil {
		return err
	}
	since, wasUndone := x.scheduler.sinceEarlierUndo()
	if !wasUndone {
		return nil
	}
	for _, path := range leaves { // a failed trigger may have undone a leaf that had ended
		if failed := x.report.failedNeeds(x.report.needs[path]); len(failed) > 0 {
			return &plan.NeedsError{Leaves: failed, Why: "failed"}
		}
	}
	x.world.Started.Units, x.watch.lastStart = x.watch.proven, x.record.now().Add(-since)
	x.retrier.firstFailure = time.Time{}
	if err := x.awaitUnits(ctx, leaf); err != nil {
		return err
	}
	return x.repeatChecks(ctx, x.watch.passed)
}
