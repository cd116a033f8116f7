package service

import (
	"context"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// This file starts, repairs and watches followers: services that are part of a declared unit, as postgresql@15-main is of
// postgresql.

// startsWith reports whether a service that is PartOf= u should run whenever u does: u pulls it in, and no glyph
// overrides that.
func startsWith(w *port.World, u, follower *systemd.Unit) bool {
	own := wishOf(w.Declares(Sort, follower.ID))
	isProcess := w.InForce(scrolls.MakeKey("process", strings.TrimSuffix(follower.ID, ".service"))) != nil
	hasOwnGlyph := own.state != "" || own.masked != nil || isProcess
	needsStopped := slices.ContainsFunc(follower.Pulls, func(id string) bool { return declaredState(w, id) == "stopped" })
	return slices.Contains(u.Pulls, follower.ID) && !hasOwnGlyph && !needsStopped
}

// downFollowers returns the services that are PartOf= u and should run with it, but have failed or were stopped.
func downFollowers(ctx context.Context, w *port.World, u *systemd.Unit) ([]*systemd.Unit, error) {
	all, err := systemd.Followers(ctx, w, u)
	if err != nil {
		return nil, err
	}
	var down []*systemd.Unit
	for _, f := range all {
		isUp := isBusy(f) && !f.Loops()
		if isUp || f.RefuseStart || !startsWith(w, u, f) {
			continue
		}
		idle, err := systemd.Idle(ctx, w, f)
		if err != nil {
			return nil, err
		}
		rivals, err := systemd.RunningOf(ctx, w, f.Rivals())
		if err != nil {
			return nil, err
		}
		if !idle && len(rivals) == 0 {
			down = append(down, f)
		}
	}
	return down, nil
}

// stillDown runs daemon-reload, and returns the unit's PartOf= services that should run but do not. systemd's
// generators need the reload to notice, for example, that a PostgreSQL cluster was set to manual start.
func stillDown(ctx context.Context, w *port.World, id string) ([]*systemd.Unit, error) {
	if err := systemd.System.Reread(ctx, w, w.Host.UnitFiles...); err != nil {
		return nil, err
	}
	u, err := systemd.Find(ctx, w, id)
	if err != nil || !u.Running() {
		return nil, err
	}
	return downFollowers(ctx, w, u)
}

// lookAtFollowers finds the services that are part of the unit and have to be started.
func (t *turn) lookAtFollowers(ctx context.Context) (err error) {
	if t.want.state != "running" {
		return nil
	}
	t.down, err = downFollowers(ctx, t.w, t.unit)
	if len(t.repairs()) > 0 && t.w.Applying {
		t.down, err = stillDown(ctx, t.w, t.unit.ID)
	}
	return err
}

// repairs returns the services that are part of the unit, and are down although the unit runs.
func (t *turn) repairs() []*systemd.Unit {
	if !t.unit.Running() {
		return nil
	}
	return t.down
}

// startsAfresh reports whether golem starts the unit while neither it nor any of its PartOf= services is running. All
// of them then read the current configuration files.
func (t *turn) startsAfresh() bool {
	followerRuns := slices.ContainsFunc(t.unit.Parts, func(id string) bool {
		return systemd.Suffix(id) == "service" && systemd.IsUp(t.now.Beside[id])
	})
	return t.does("start") && !t.unit.Running() && !followerRuns
}

// brokenBefore reports whether one of the unit's PartOf= services was already broken at planning time: it had failed,
// or was stopped while the unit was running.
func (t *turn) brokenBefore(id string) bool {
	if t.Planned == nil {
		return false
	}
	planned, ok := t.Planned.Work.(*turn)
	return ok && slices.ContainsFunc(planned.down, func(f *systemd.Unit) bool {
		return f.ID == id && (f.Failing() || planned.unit.Running())
	})
}

// startFollowers starts or waits for the unit's PartOf= services, and returns the units that must then stay up. If a
// service was broken before the run, its error is only stored in FailedRepairs, since a later change may fix the
// cause.
func (t *turn) startFollowers(ctx context.Context) ([]port.StartedUnit, error) {
	var watch []port.StartedUnit
	for _, f := range t.down {
		started := port.StartedUnit{Key: t.key(), Unit: f.ID, Follows: t.unit.ID}
		var err error
		switch {
		case t.brokenBefore(f.ID):
			if failure := repair(ctx, t.w, started); failure != nil {
				FailedRepairs(t.w.Host)[started] = failure
			}
			continue
		case t.unit.Running():
			err = systemd.Start(ctx, t.w, f.ID)
		default:
			err = systemd.AwaitFollower(ctx, t.w, "start", f.ID)
		}
		if err != nil {
			return nil, err
		}
		watch = append(watch, started)
	}
	return watch, nil
}

// repair starts a service that is PartOf= a declared unit, and verifies that it stays up.
func repair(ctx context.Context, w *port.World, follower port.StartedUnit) error {
	shared := w.Started
	w.Started = nil
	defer func() { w.Started = shared }()
	return systemd.StartAgain(ctx, w, follower)
}

// FailedRepairs returns the parts of units, like postgresql@15-main, that were down before this run and that golem failed
// to start, each with its error.
func FailedRepairs(h *host.Host) map[port.StartedUnit]error {
	return host.Remember(&h.Cache, "followers that did not start", func() map[port.StartedUnit]error { return map[port.StartedUnit]error{} })
}

// RepairAgain tries again to start a PartOf= service that was down before this run, unless it no longer has to run.
func RepairAgain(ctx context.Context, w *port.World, follower port.StartedUnit) error {
	defer w.Forget()
	down, err := stillDown(ctx, w, follower.Follows)
	if err != nil {
		return err
	}
	u, err := systemd.Find(ctx, w, follower.Unit)
	if err != nil {
		return err
	}
	if isBusy(u) || slices.ContainsFunc(down, func(f *systemd.Unit) bool { return f.ID == u.ID }) {
		return repair(ctx, w, follower)
	}
	return nil
}

// undoFollowers stops the PartOf= services that golem started with a unit. The map has the previous ActiveState of each.
func undoFollowers(ctx context.Context, w *port.World, before map[string]string) error {
	for _, id := range slices.Sorted(maps.Keys(before)) {
		if before[id] == "activating" { // it was in a restart loop, which may continue
			w.Due.Forget(id)
			continue
		}
		if err := undoStart(ctx, w, id, unitState{Active: before[id]}, expect{}); err != nil {
			return err
		}
	}
	return nil
}

// triggeredFollowers returns the services that are PartOf= u and must run after golem reloads or restarts u. They are
// running now, or went down after golem's previous action.
func triggeredFollowers(ctx context.Context, w *port.World, u *systemd.Unit) ([]*systemd.Unit, error) {
	noted := systemd.Unit{Parts: u.Parts}
	if note := w.Due.Unit(u.ID).Note(); note != nil { // systemd drops stopped template instances from u.Parts
		noted.Parts = slices.Concat(u.Parts, note.Followers)
	}
	all, err := systemd.Followers(ctx, w, &noted)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	down, err := notedAndDown(ctx, w, u.ID)
	return slices.DeleteFunc(all, func(f *systemd.Unit) bool {
		unrepaired := slices.ContainsFunc(slices.Collect(maps.Keys(FailedRepairs(w.Host))), func(r port.StartedUnit) bool { return r.Unit == f.ID })
		return unrepaired || (!f.Running() && !slices.Contains(down, f.ID))
	}), err
}

// actWithFollowers restarts or reloads a unit, and returns its PartOf= services, which must then stay up. It also
// starts those that an earlier reload or restart brought down, and ignores those that were down before the run.
func actWithFollowers(ctx context.Context, w *port.World, key scrolls.Key, action string, u *systemd.Unit) ([]port.StartedUnit, error) {
	followers, err := triggeredFollowers(ctx, w, u)
	if err != nil {
		return nil, err
	}
	if !w.Applying {
		if err := reviveFollowers(ctx, w, action, u); err != nil {
			return nil, err
		}
	}
	for _, f := range followers {
		if f.Failing() && action == "restart" { // reset both units, so that golem's retries do not hit systemd's start rate limit
			if err := systemd.System.ResetFailed(ctx, w, u.ID, f.ID); err != nil {
				return nil, err
			}
		}
	}
	reloaded, err := systemd.ReloadsWith(ctx, w, u)
	if err != nil {
		return nil, err
	}
	if err := systemd.Act(ctx, w, action, u.ID); err != nil {
		return nil, err
	}
	var watch []port.StartedUnit
	for _, f := range followers {
		switch {
		case action == "restart" && (f.Running() || slices.Contains(u.Pulls, f.ID)):
			err = systemd.AwaitFollower(ctx, w, action, f.ID)
		case f.Running() && slices.Contains(reloaded, f.ID):
			w.Due.Unit(f.ID).Add(action)
			err = systemd.AwaitFollower(ctx, w, action, f.ID)
		case !f.Running():
			err = systemd.Start(ctx, w, f.ID)
		default:
			continue
		}
		if err != nil {
			return nil, err
		}
		watch = append(watch, port.StartedUnit{Key: key, Unit: f.ID})
	}
	return watch, nil
}

// reviveFollowers starts a unit's failed PartOf= services when an earlier run is undone. They may have been broken
// before that run, so it does not wait for the result. The next plan shows any that stay down.
func reviveFollowers(ctx context.Context, w *port.World, action string, u *systemd.Unit) error {
	all, err := systemd.Followers(ctx, w, u)
	if err != nil {
		return err
	}
	for _, f := range all {
		if f.Active != "failed" || f.RefuseStart || !startsWith(w, u, f) {
			continue
		}
		if err := systemd.System.ResetFailed(ctx, w, f.ID); err != nil {
			return err
		}
		if action == "restart" {
			continue // the restart starts it
		}
		if err := startLoop(ctx, w, f.ID); err != nil {
			return err
		}
	}
	return nil
}
