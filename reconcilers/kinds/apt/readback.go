package apt

import (
	"context"

	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
	"golem/state"
)

// ReadBack implements port.Reconciler. It reads the step's own package: Enact and Undo compare the dependencies themselves.
func (Reconciler) ReadBack(ctx context.Context, w *port.World, r *port.Reading) error {
	inv, exp, err := decode(r.Step)
	if err != nil {
		return err
	}
	from, to := port.Sides(r, inv.Now, exp.Want)
	if !from.HasFiles() && !to.HasFiles() { // a purge may be cancelled, to keep data
		return nil
	}
	v, err := look(ctx, w)
	if err != nil {
		return err
	}
	switch is := v.db.State(r.Step.Resource); {
	case !is.Reached(from) || is.Reached(to):
	case is.HasFiles():
		r.Add("the package "+r.Step.Resource, "is still "+stateText(is))
	default:
		r.Add("the package "+r.Step.Resource, readback.StillMissing)
	}
	return nil
}

// nameGivenUp records in s why the undo has skipped the step's own package, if it has.
func (r *restorer) nameGivenUp(s *state.Step) {
	switch t := r.targets[s.Resource]; {
	case !t.GivenUp || r.state(s.Resource).Reached(t.State):
	case t.Installed():
		s.Stays, s.NotRestored = port.JoinReasons(s.Stays, "version "+t.Version+" is no longer available, so golem cannot install it again"), true
	default:
		s.Stays = port.JoinReasons(s.Stays, "the package stays, because another package needs it")
	}
}
