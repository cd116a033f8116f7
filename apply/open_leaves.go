package apply

import (
	"context"
	"maps"
	"path"
	"slices"
	"time"

	"golem/apply/internal/overlap"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// A light leaf only writes files, and starts, restarts or reloads units. It stays open during its watch, and the next
// light leaf begins (ADR 0181). An open leaf's steps stay intended in the journal, so a recovery undoes all open leaves.

// lightWork is the work of a light leaf, or a leaf's late triggers.
type lightWork struct {
	leaf  *plan.Leaf
	turns []*port.Turn
	units []string // the units that the turns and triggers act on
}

// lightWorkOf returns nil if a leaf must run alone. In a rollback, a light leaf may also remove files and stop units.
func (x *executor) lightWorkOf(leaf *plan.Leaf) *lightWork {
	hasNoSecondChance := leaf.Policy.OnExhaust == "keep" || leaf.Policy.Retry.MaxAttempts == 1
	movesData := x.mover != nil && slices.Contains(x.mover.waiting, leaf.Path)
	if hasNoSecondChance || movesData || leaf.GoesOn {
		return nil
	}
	work := x.lightTriggersOf(leaf, x.plannedTriggers(leaf.Path))
	if work == nil || sharesChangingKey(x.plan, leaf) {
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
		unit := reconcilers.Services.UnitOf(t.Sort, t.Resource)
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

// lightTriggersOf returns nil unless a leaf has a watch, and all of the given triggers reload or restart units.
func (x *executor) lightTriggersOf(leaf *plan.Leaf, triggers []plan.Trigger) *lightWork {
	if leaf.Policy.UpTime() == 0 {
		return nil
	}
	work := &lightWork{leaf: leaf}
	for _, t := range triggers {
		unit := reconcilers.Services.UnitOf(t.Sort, t.Resource)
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
		hasWatchToShare := !s.open.IsEmpty() || (len(work.units) > 0 && isFollowed())
		if !hasWatchToShare || len(x.report.failedNeeds(work.leaf.Needs)) > 0 {
			break
		}
		s.runUntil(ctx, s.open.OnlyWatch)
		f, err := x.footprintOf(ctx, work)
		if err != nil {
			break // the leaf runs alone, and reports the error if it lasts
		}
		if isGoingWell() && s.open.MayBegin(f) {
			s.begin(x.newTask(work.leaf.Path), f, run)
			return nil
		}
		s.runUntil(ctx, func() bool { return s.open.MayBegin(f) }) // the servers may change meanwhile, so look again
	}
	if err := s.finish(ctx); err != nil {
		return err
	}
	return run()
}

// footprintOf lists the leaves, paths and units that light work touches. A leaf changes itself, and uses the leaves that it
// needs or triggers. It uses the directories above its paths, and the resources that it declares without changing them.
func (x *executor) footprintOf(ctx context.Context, work *lightWork) (f overlap.Footprint, err error) {
	leafName := func(path string) string { return host.RecordKey("leaf", path) }
	unitName := func(unit string) string { return host.RecordKey(port.UnitSort, unit) }
	changes, uses := map[string]bool{leafName(work.leaf.Path): true}, map[string]bool{}
	var steps []*state.Step
	for _, t := range work.turns {
		names := uses
		if t.Step != nil {
			names, steps = changes, append(steps, t.Step)
		}
		if unit := reconcilers.Services.UnitOf(t.Sort, t.Resource); unit != "" {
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
	for need := range x.allNeeds(work.leaf.Needs) {
		uses[leafName(need)] = true
	}
	for _, t := range x.plan.Triggers {
		if isRequestedBy(t, steps) {
			uses[leafName(t.Leaf)] = true
		}
	}
	own, related, err := reconcilers.Services.Related(ctx, x.world, slices.Compact(slices.Sorted(slices.Values(work.units))))
	for _, unit := range own {
		changes[unitName(unit)], f.Servers = true, append(f.Servers, reconcilers.Services.ServerOf(x.world.Host, unit))
	}
	for _, unit := range related {
		uses[unitName(unit)] = true
	}
	f.Changes, f.Uses = slices.Collect(maps.Keys(changes)), slices.Collect(maps.Keys(uses))
	return f, err
}

// allNeeds returns the given leaves, and all leaves that they need, directly or not.
func (x *executor) allNeeds(needs []string) map[string]bool {
	all := map[string]bool{}
	for todo := slices.Clone(needs); len(todo) > 0; todo = todo[1:] {
		if all[todo[0]] {
			continue
		}
		all[todo[0]] = true
		if i := slices.IndexFunc(x.plan.Leaves, func(l *plan.Leaf) bool { return l.Path == todo[0] }); i >= 0 {
			todo = append(todo, x.plan.Leaves[i].Needs...)
		}
	}
	return all
}

// leafState is the part of the executor, its World and its Host that belongs to the running leaf.
type leafState struct {
	watch                    unitWatch
	retrier                  retrier
	isRefiring               bool
	started                  *port.StartedUnits
	timeout, upTime          time.Duration
	neededBy                 []string
	unitFiles, userUnitFiles []string
}

// swapState exchanges the running leaf's state with s.
func (x *executor) swapState(s *leafState) {
	w, h := x.world, x.world.Host
	x.watch, s.watch = s.watch, x.watch
	*x.retrier, s.retrier = s.retrier, *x.retrier
	x.isRefiring, s.isRefiring = s.isRefiring, x.isRefiring
	w.Started, s.started = s.started, w.Started
	w.Timeout, s.timeout = s.timeout, w.Timeout
	w.UpTime, s.upTime = s.upTime, w.UpTime
	w.NeededBy, s.neededBy = s.neededBy, w.NeededBy
	h.UnitFiles, s.unitFiles = s.unitFiles, h.UnitFiles
	h.UserUnitFiles, s.userUnitFiles = s.userUnitFiles, h.UserUnitFiles
}

// newTask returns a task with its own leafState.
func (x *executor) newTask(leaf string) *task {
	own := &leafState{retrier: *x.retrier}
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
func (x *executor) awaitEarlierLeaves(ctx context.Context, leaf string) error {
	if err := x.scheduler.awaitTurn(ctx); err != nil {
		return err
	}
	since, wasUndone := x.scheduler.sinceEarlierUndo()
	if !wasUndone {
		return nil
	}
	x.world.Started.Units, x.watch.lastStart = x.watch.proven, x.record.now().Add(-since)
	x.retrier.firstFailure = time.Time{}
	if err := x.awaitUnits(ctx, leaf); err != nil {
		return err
	}
	return x.repeatChecks(ctx, leaf, x.watch.passed)
}
