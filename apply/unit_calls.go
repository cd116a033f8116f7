package apply

import (
	"context"
	"slices"
	"time"

	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/system/systemd"
)

// awaitStarted verifies that the units in w.Started stay up for w.UpTime, minus the time already waited. If a unit
// stops, it returns that unit and an error.
func awaitStarted(ctx context.Context, w *port.World, waited time.Duration) (port.StartedUnit, error) {
	defer w.Forget()
	if i, err := systemd.Await(ctx, w, w.Started.Units, waited); err != nil {
		return w.Started.Units[i], err
	}
	w.Started.Units = nil
	return port.StartedUnit{}, nil
}

// startAgain starts a unit that did not stay up, and adds it to w.Started again.
func startAgain(ctx context.Context, w *port.World, u port.StartedUnit) error {
	defer w.Forget()
	w.Started.Drop(u.Unit)
	return systemd.StartAgain(ctx, w, u)
}

// relatedUnits returns the real names of units, and the other units that systemd starts, stops or restarts with them.
func relatedUnits(ctx context.Context, w *port.World, units []string) (own, others []string, err error) {
	found, err := systemd.ShowActivity(ctx, w.Host, units)
	for _, u := range found {
		own, others = append(own, u.ID), slices.Concat(others, u.Pulls, u.RequiredBy, u.Parts, u.Triggers, u.Rivals())
	}
	return own, others, err
}

// lookAtUnits asks once about all units, and returns a result for each group.
func lookAtUnits(ctx context.Context, w *port.World, groups ...[]port.StartedUnit) []port.DownUnit {
	defer w.Forget()
	all := make([]port.DownUnit, len(groups))
	systemd.LookAtGroups(ctx, w, groups, func(group int, unit port.StartedUnit, err error) {
		all[group] = port.DownUnit{Unit: unit, Err: err}
	})
	return all
}

// watchUnits checks just-started units once, and adds them to w.Started. It skips the units that systemd does not know.
func watchUnits(ctx context.Context, w *port.World, units []port.StartedUnit) port.DownUnit {
	defer w.Forget()
	systemd.Invalidate(w)
	for _, started := range units {
		u, err := systemd.Find(ctx, w, started.Unit)
		if err == nil && u.Known() {
			_, err = systemd.Watch(ctx, w, started)
		}
		if err != nil {
			return port.DownUnit{Unit: started, Err: err}
		}
	}
	return port.DownUnit{}
}

// awaitStoppedUnits fails if one of the stopped units soon runs again. With an error, it returns that unit's index.
func awaitStoppedUnits(ctx context.Context, w *port.World, units ...string) (failed int, err error) {
	defer w.Forget()
	return systemd.StaysDown(ctx, w, units...)
}

// A configTester tests the configuration of one unit, several times.
type configTester struct{ checker systemd.ConfigChecker }

// test runs the configuration tests that precede the unit's reload or restart, and nothing else.
func (c *configTester) test(ctx context.Context, w *port.World, action, unit string) error {
	defer w.Forget()
	return c.checker.Check(ctx, w, action, unit)
}

// startNotedUnit starts the units of a note that went down, and watches the noted unit. It returns the units that it leaves
// stopped, because somebody has stopped or masked them.
func startNotedUnit(ctx context.Context, w *port.World, note *due.Note) (left []string, err error) {
	defer w.Forget()
	return systemd.StartNoted(ctx, w, note)
}
