package container

import (
	"context"
	"fmt"

	"golem/internal/lists"
	"golem/reconcilers/port"
)

// Undeclare plans a container that was removed from the scroll. golem removes a container that it created, and restores
// an adopted container to its original state.
func (containers) Undeclare(ctx context.Context, w *port.World, v view) (target, error) {
	t, err := newTurn(ctx, w, v)
	if err != nil {
		return t.to, err
	}
	to := t.undeclare()
	to.SawBeyond = t.hasNetworks()
	if !to.Forget {
		to.KeptData, err = t.e.keptVolumes(ctx, t.name, v.Now, to.To, v.Glyph)
	}
	return to, err
}

func (t *turn) undeclare() target {
	v := t.v
	found, own := v.Found, t.isOwn()
	switch adopted := v.Left.Make == "" && v.Now.ID != "" && v.Now.ID == found.ID; {
	case adopted && !v.Record.Layers[0].Changed:
		return target{Forget: true, Reason: "it was there before golem; left as it is"}
	case adopted:
		to := v.Now
		to.Running, to.Paused, to.Networks, to.Name = found.Running, found.Paused, lists.Without(v.Now.Networks, t.addedNetworks()), ""
		t.changeInPlace(to)
		t.to.Effect, t.to.Reason = port.EffectRestore, "it was there before golem: "+found.word()+" again, as it was found"
		return t.to
	case v.Now.There() && !own:
		return target{Forget: true, Reason: "golem did not create the container that is there now; left as it is"}
	}
	to := target{To: containerState{Aside: v.Now.Aside, AsideRuns: v.Now.AsideRuns}, Effect: port.EffectDelete}
	switch {
	case found.ID != "" && v.Now.Aside == found.ID:
		to.To, to.Effect, to.RunsPrograms = found, port.EffectRestore, true
		to.To.Aside, to.To.AsideRuns = "", false
		to.Reason = fmt.Sprintf("golem's container is removed, and %s gets its name back", asideName(t.name))
		if found.Running {
			to.Reason += " and is started"
		}
	case !own:
		to.Reason = "already gone"
	case found.ID != "":
		to.Reason = fmt.Sprintf("golem created it; the original container (%s) no longer exists", shortID(found.ID))
	case v.Now.Running:
		to.Reason = "golem created it; it is stopped first"
	default:
		to.Reason = "golem created it"
	}
	if own {
		if kept := mountNames(v.Glyph); kept != "" {
			to.Reason += "; what is in " + kept + " stays"
		}
		to.Irreversible = []string{lostLayer}
	}
	return to
}
