package file

import (
	"context"

	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
)

// ReadBack implements readback.Reader.
func (Reconciler) ReadBack(_ context.Context, _ *port.World, r *readback.Reading) error {
	if r.Turn != nil {
		r.Path(r.Step.Resource, r.Turn.Replacement.From, r.Turn.Replacement.To)
		return nil
	}
	before, exp, err := readStep(r.Step)
	if err == nil {
		r.Path(r.Step.Resource, before, exp.Node)
	}
	return err
}
