package apply

import (
	"context"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// A unitWatch is one waiting period in which all units that a leaf started must stay up (docs/design/services.md). The units are in
// World.Started.
type unitWatch struct {
	startCount int            // the value of StartedUnits.Added at lastStart
	lastStart  time.Time      // when the latest unit was started
	triggers   []plan.Trigger // fired triggers, which stay due until their units have stayed up
	restarts   int            // counts the units that were started again
	apart      *sharedWatch   // see watchApart; nil until it is needed

	// An open leaf repeats these units' watch and these checks if an earlier leaf is undone.
	proven []port.StartedUnit
	passed []plan.Check
}

// beginUnitWatch lets the leaf continue while its started units are watched. A leaf with on_exhaust = "keep" waits for
// each unit instead, because changes made after a failing unit would be kept.
func (x *executor) beginUnitWatch(policy scrolls.Policy) {
	x.world.Host.Run.PendingStops = nil // left by a leaf that failed
	if policy.OnExhaust != "keep" {
		x.world.Started, x.watch = &port.StartedUnits{}, unitWatch{}
	}
}

// endUnitWatch stops watching started units as a group. Reconcilers then wait for each unit.
func (x *executor) endUnitWatch() { x.world.Started, x.watch = nil, unitWatch{} }

// recordUnitStart sets watch.lastStart to now if a unit was started since the last call.
func (x *executor) recordUnitStart() {
	if s := x.world.Started; s != nil && s.Added != x.watch.startCount {
		x.watch.startCount, x.watch.lastStart = s.Added, x.record.now()
	}
}

func (x *executor) awaitUnitsIfUsed(ctx context.Context, leaf string, key scrolls.Key) error {
	isWatching := !x.world.Started.Empty() || !x.watch.apart.isEmpty()
	if kind := port.KindOf(key.Kind()); !isWatching || kind == nil || !kind.UsesServices {
		return nil
	}
	return x.awaitUnits(ctx, leaf)
}

// awaitUnits waits until all units that the leaf has started have stayed up long enough.
func (x *executor) awaitUnits(ctx context.Context, leaf string) error {
	if err := x.awaitOwnUnits(ctx, leaf); err != nil {
		return err
	}
	if !x.watch.apart.isEmpty() {
		defer x.events.beginActivity(Activity{Leaf: leaf})()
		x.watch.apart.await(ctx)
		x.guard.forgetResults()
	}
	return nil
}

// awaitOwnUnits waits for the units that can fail the leaf. It restarts a unit that goes down, as often as the leaf's
// policy allows.
func (x *executor) awaitOwnUnits(ctx context.Context, leaf string) error {
	if !x.world.Started.Empty() {
		defer x.events.beginActivity(Activity{Leaf: leaf})()
		defer x.guard.forgetResults() // another open leaf's check may have asked this leaf's old server
		var down port.StartedUnit
		tries, err := x.retrier.run(ctx, leaf, func() (_ scrolls.Key, err error) {
			if down.Unit != "" {
				x.watch.restarts++
				if err := x.restartUnit(ctx, down); err != nil {
					return down.Key, err
				}
			}
			x.watch.proven = slices.Clone(x.world.Started.Units)
			down, err = x.scheduler.awaitStarted(ctx, x.world, max(x.record.now().Sub(x.watch.lastStart), 0))
			return down.Key, x.withoutRetry(err)
		}, func(error) error { return nil })
		if r := x.report.leafByPath[leaf]; r != nil {
			r.recordAttempts(tries)
		}
		if err != nil {
			return &stepError{down.Key, err}
		}
	}
	for _, t := range x.watch.triggers {
		x.triggers.markFired(t)
	}
	x.watch.triggers = nil
	return nil
}

func (x *executor) restartUnit(ctx context.Context, u port.StartedUnit) error {
	defer x.beginHostWrite()()
	defer x.recordUnitStart()
	return startAgain(ctx, x.world, u)
}

// closeNotes records that the units which the running leaf has restarted or reloaded have stayed up.
func (x *executor) closeNotes() {
	for _, u := range x.actedOn {
		u.Close()
	}
	x.actedOn = nil
}

// closeNotesAfterUndo is closeNotes after a failure. The journal keeps the note of a unit that is down, or whose state is
// unknown, so that a later trigger starts it.
func (x *executor) closeNotesAfterUndo(ctx context.Context) {
	closeRunning(context.WithoutCancel(ctx), x.world, x.actedOn)
	x.actedOn = nil
}

// closeRunning closes the notes of the units that run.
func closeRunning(ctx context.Context, w *port.World, units []*due.Unit) {
	for i, u := range units {
		if !u.IsOpen() || slices.Contains(units[:i], u) {
			continue
		}
		if isDown, err := systemd.IsDown(ctx, w, u.Name); err == nil && !isDown {
			u.Close()
		}
	}
}

// watchApart returns the watch for the running leaf's units that cannot fail it.
func (x *executor) watchApart() *sharedWatch {
	if x.watch.apart == nil {
		x.watch.apart = &sharedWatch{world: x.world, scheduler: x.scheduler}
	}
	return x.watch.apart
}

// onlyWritesOrStops reports whether a batch starts no program, and so cannot start a unit that its leaf has stopped.
func onlyWritesOrStops(batch []*port.Turn) bool {
	return !slices.ContainsFunc(batch, func(t *port.Turn) bool {
		starts := slices.ContainsFunc(t.Units, func(e port.UnitEffect) bool { return !stopsUnit(e.Do) })
		isOtherKind := t.Sort != port.PathSort && t.Sort != port.UnitSort
		return starts || t.Deferred != nil || isOtherKind
	})
}

// awaitStops watches together that the units which the leaf has stopped stay down.
func (x *executor) awaitStops(ctx context.Context, leaf string) error {
	run := &x.world.Host.Run
	stops := run.PendingStops
	if len(stops) == 0 {
		return nil
	}
	run.PendingStops = nil
	var units []string
	for _, stop := range stops {
		units = append(units, stop.Unit)
	}
	defer x.events.beginActivity(Activity{Leaf: leaf, What: "watching that the stopped units stay down"})()
	var key scrolls.Key
	err := x.retry(ctx, leaf, "", func() error {
		failed, err := awaitStoppedUnits(ctx, x.world, units...)
		if err != nil {
			key = stops[failed].Key
		}
		return err
	})
	if err != nil {
		return &stepError{key, err}
	}
	return nil
}
