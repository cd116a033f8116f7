package databases

import (
	"context"

	"golem/internal/readback"
	"golem/reconcilers/port"
)

// ReadHalted implements readback.HaltReader. It reads back a creation or change, while the server still runs.
func (own reconciler[S]) ReadHalted(ctx context.Context, w *port.World, r *readback.Reading) error {
	if !declares(r.Step) {
		return nil
	}
	return own.Reconciler.ReadBack(ctx, w, r)
}

// ReadBack implements readback.Reader.
func (own reconciler[S]) ReadBack(ctx context.Context, w *port.World, r *readback.Reading) error {
	if r.Turn == nil && declares(r.Step) {
		return nil
	}
	return own.Reconciler.ReadBack(ctx, w, r)
}
