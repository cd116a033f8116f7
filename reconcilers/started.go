package reconcilers

import (
	"context"
	"errors"
	"time"

	"golem/reconcilers/kinds/service"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

// PrefetchUnits asks systemd about the declared units in the background. Call the returned function before planning.
func PrefetchUnits(ctx context.Context, w *port.World, declared []*scrolls.Glyph, snap *state.Snapshot) (wait func()) {
	return service.Prefetch(ctx, w, declared, snap)
}

// AwaitStarted verifies that the units in w.Started stay up for w.UpTime, minus the time already waited. If a unit
// stops, it returns that unit and an error.
func AwaitStarted(ctx context.Context, w *port.World, waited time.Duration) (port.StartedUnit, error) {
	defer w.Forget()
	if i, err := systemd.Await(ctx, w, w.Started.Units, waited); err != nil {
		return w.Started.Units[i], err
	}
	w.Started.Units = nil
	return port.StartedUnit{}, nil
}

// StartAgain starts a unit that did not stay up, and adds it to w.Started again.
func StartAgain(ctx context.Context, w *port.World, u port.StartedUnit) error {
	defer w.Forget()
	w.Started.Drop(u.Unit)
	return systemd.StartAgain(ctx, w, u)
}

// FailedRepairs returns the dependent units that were down before this run and failed to start, with their errors.
func FailedRepairs(w *port.World) map[port.StartedUnit]error { return service.FailedRepairs(w.Host) }

// RepairAgain tries again to start a dependent unit that was down before this run, unless it no longer has to run.
func RepairAgain(ctx context.Context, w *port.World, u port.StartedUnit) error {
	return service.RepairAgain(ctx, w, u)
}

// StopsWith lists the running units that systemd stops together with unit.
func StopsWith(ctx context.Context, w *port.World, unit string) ([]string, error) {
	return service.StopsWith(ctx, w, unit)
}

// NoteDependents records in t's journal entry the running units that systemd stops along with the units that t changes.
func NoteDependents(ctx context.Context, w *port.World, t *port.Turn) error {
	return service.NoteDependents(ctx, w, t)
}

// UnitIsDown reports whether a unit of the system's systemd exists, and does not run now.
func UnitIsDown(ctx context.Context, w *port.World, unit string) (bool, error) {
	if !w.Host.Systemd() || systemd.CheckName("", unit) != nil {
		return false, nil
	}
	found, err := systemd.Show(ctx, w.Host, []string{unit})
	return err == nil && found[0].Startable() && !found[0].Running(), err
}

// ConfigRefused reports whether a server was neither restarted nor reloaded, because its configuration test failed.
func ConfigRefused(err error) bool { return errors.As(err, new(*systemd.RefusedError)) }
