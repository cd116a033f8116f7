package reconcilers

import (
	"context"
	"time"

	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/port"
)

// AwaitStarted watches the units in w.Started for the rest of w.UpTime. An error comes with the unit that went down.
func AwaitStarted(ctx context.Context, w *port.World, waited time.Duration) (port.StartedUnit, error) {
	defer w.Forget()
	if i, err := systemd.Await(ctx, w, w.Started.Units, waited); err != nil {
		return w.Started.Units[i], err
	}
	w.Started.Units = nil
	return port.StartedUnit{}, nil
}

// StartAgain starts a unit that did not stay up, and puts it into w.Started anew.
func StartAgain(ctx context.Context, w *port.World, u port.StartedUnit) error {
	defer w.Forget()
	w.Started.Drop(u.Unit)
	return systemd.StartAgain(ctx, w, u)
}
