package single

import (
	"context"

	"golem/reconcilers/port"
)

// ReadBack implements port.Reconciler. Verify has already checked a turn that declares the resource.
func (r Reconciler[S]) ReadBack(ctx context.Context, w *port.World, reading *port.Reading) error {
	t := reading.Turn
	if t == nil {
		return r.verifyUndo(ctx, w, reading.Step)
	}
	k, ok := t.Work.(*Work[S])
	if !ok || len(t.Set) > 0 || k.Target.Unsure {
		return nil
	}
	return r.verify(ctx, w, t, k.Change)
}

// ChangeOf returns the change that a Reading is about, and whether it changes the host. The undo leads from c.From to c.To.
func (r Reconciler[S]) ChangeOf(reading *port.Reading) (c Change[S], acts bool, err error) {
	if reading.Turn == nil {
		return r.Inverse(reading.Step)
	}
	k, ok := reading.Turn.Work.(*Work[S])
	if !ok {
		return c, false, nil
	}
	return k.Change, true, nil
}
