package process

import (
	"context"

	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
	"golem/reconcilers/system/systemd"
)

// ReadBack implements port.Reconciler. A unit that should run is a matter for the watch.
func (r reconciler) ReadBack(ctx context.Context, w *port.World, reading *port.Reading) error {
	c, acts, err := r.ChangeOf(reading)
	if err != nil || !acts {
		return err
	}
	before, after := port.Sides(reading, c.From, c.To)
	for _, was := range before.Paths {
		if is := after.at(was.Path); is != nil && was.Path != stampOf(c.Resource) {
			reading.Path(was.Path, was.Node, is.Node)
		}
	}
	if isUp(c.To.Active[timerOf(c.Resource)]) { // the timer may start the service at any time
		return nil
	}
	for _, unit := range unitsOf(c.Resource) {
		if !isUp(c.From.Active[unit]) || isUp(c.To.Active[unit]) {
			continue
		}
		u, err := systemd.Find(ctx, w, unit)
		if err != nil {
			return err
		}
		if u.Running() && systemd.System.Refusal("stop", u).Refusal == "" {
			reading.Add(unit, readback.StillRunning)
		}
	}
	return nil
}
