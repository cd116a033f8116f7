package database

import (
	"context"

	"golem/reconcilers/port"
)

// ReadHalted is a part of the port.ResourceType. It reads back a creation or change, while the server still runs.
func (own reconciler[S]) ReadHalted(ctx context.Context, w *port.World, r *port.Reading) error {
	if !declares(r.Step) {
		return nil
	}
	return own.Reconciler.ReadBack(ctx, w, r)
}

// ReadBack implements port.Reconciler.
func (own reconciler[S]) ReadBack(ctx context.Context, w *port.World, r *port.Reading) error {
	if r.Turn != nil {
		return own.Reconciler.ReadBack(ctx, w, r)
	}
	if declares(r.Step) {
		return nil
	}
	c, acts, err := own.ChangeOf(r)
	if err != nil || !acts {
		return err
	}
	// The undo of a removal has just succeeded. Without a server, it does so only if the removal has changed nothing.
	if _, err := connect(ctx, w, c.To.placed().At, 0); troubleOf(err) != nil && troubleOf(err).isNotRunning() {
		return nil
	}
	return own.Reconciler.ReadBack(ctx, w, r)
}
