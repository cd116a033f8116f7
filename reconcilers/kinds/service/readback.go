package service

import (
	"context"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
	"golem/reconcilers/system/systemd"
)

// ReadBack implements port.Reconciler.
func (Reconciler) ReadBack(ctx context.Context, w *port.World, r *port.Reading) error {
	if r.Turn != nil {
		return readBackTurn(ctx, w, r)
	}
	id := r.Step.Resource
	before, did, err := readStep(r.Step)
	if err != nil || !did.touchesHost() {
		return err
	}
	if did.Runs {
		if err := readBackRunning(ctx, w, r, id, !before.running(), before.Active == "active"); err != nil {
			return err
		}
	}
	if !did.Links {
		return nil
	}
	now, err := linksOf(w, id, effects{Made: before.Links})
	if err != nil {
		return err
	}
	for _, l := range without(withoutPackagesMask(w, id, before, now.Links), before.Links...) {
		r.Add(host.Quoted(l.Path), readback.StillThere)
	}
	for _, l := range without(linksAfterUndo(w, id, before), now.Links...) {
		r.Path(l.Path, l.Node, host.Nothing())
	}
	return nil
}

// readBackTurn reads back the actions of a removal or a rollback.
func readBackTurn(ctx context.Context, w *port.World, r *port.Reading) error {
	t, ok := r.Turn.Work.(*turn)
	if !ok {
		return nil
	}
	id := t.unit.ID
	stops := t.does("stop") && !t.does("start") && t.up()
	starts := t.does("start") && !t.up() && !loopedBefore(w, id)
	if err := readBackRunning(ctx, w, r, id, stops, starts); err != nil {
		return err
	}
	if !slices.ContainsFunc(t.acts, func(a action) bool { return a.do != "start" && a.do != "stop" }) {
		return nil
	}
	now, err := linksOf(w, id, t.did)
	if err != nil || len(notIn(now.Links, t.now.Links))+len(notIn(t.now.Links, now.Links)) > 0 {
		return err
	}
	u, err := systemd.Find(ctx, w, id) // an init script has no such links
	if err == nil && u.Known() && u.File == t.now.File {
		r.Add(id, "is still "+u.File)
	}
	return err
}

// readBackRunning checks that a unit has stopped or started. A socket, timer or path may start and stop its unit at any
// time, and a unit that fails is a matter for the watch.
func readBackRunning(ctx context.Context, w *port.World, r *port.Reading, id string, shouldStop, shouldRun bool) error {
	if !w.Host.IsUp() || (!shouldStop && !shouldRun) {
		return nil
	}
	u, err := systemd.Find(ctx, w, id)
	isStopped := err == nil && u.Known() && u.Active == "inactive" && u.Job == ""
	switch {
	case err != nil || len(u.TriggeredBy) > 0:
	case shouldStop && u.Running() && systemd.System.Refusal("stop", u).Refusal == "":
		r.Add(id, readback.StillRunning)
	case shouldRun && isStopped:
		r.Add(id, readback.StillStopped)
	}
	return err
}

// ReadBack implements port.Reconciler. An older step's undo may have removed the user or the unit.
func (r userReconciler) ReadBack(ctx context.Context, w *port.World, reading *port.Reading) error {
	now, err := userUnits{}.Look(ctx, w, reading.Step.Resource)
	if err != nil || now.Unknown || !now.unit.Known() {
		return err
	}
	return r.Reconciler.ReadBack(ctx, w, reading)
}
