package file

import (
	"context"

	"golem/reconcilers/port"
)

// ReadBack implements port.Reconciler.
func (Reconciler) ReadBack(_ context.Context, _ *port.World, r *port.Reading) error {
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
