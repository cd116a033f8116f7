package service

import (
	"context"
	"maps"
	"slices"

	"golem/internal/lists"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

// A pastStop records that golem stopped a running unit.
type pastStop struct {
	by     scrolls.Key
	looped bool // the unit was in a restart loop
}

// stoppedSince returns the units of users that ran before the steps that this rollback undoes, and that those steps left
// stopped.
func stoppedSince(w *port.World) (map[string]pastStop, error) {
	ran, stopped := map[string]bool{}, map[string]pastStop{}
	for _, s := range w.TakenBack {
		if s.Sort != userSort || s.Status != state.Done || repairsAStart(s) {
			continue
		}
		undo, _, err := UserReconciler.Inverse(s)
		if err != nil {
			return nil, err
		}
		user, name := unitOf(undo)
		before, after := undo.To.running(name), undo.From.running(name)
		if undo.To.Loops && !undo.From.Loops {
			before = allOf(before, []string{name})
		}
		for _, id := range allOf(lists.Without(before, after), lists.Without(after, before)) {
			resource, stops := user+"/"+id, slices.Contains(before, id)
			if _, noted := ran[resource]; !noted {
				ran[resource] = stops
			}
			delete(stopped, resource)
			if stops && ran[resource] {
				stopped[resource] = pastStop{keyOf(s), id == name && undo.To.Loops}
			}
		}
		for _, id := range lists.Without(undo.From.Pulled, undo.To.Pulled) {
			if _, noted := ran[user+"/"+id]; !noted {
				ran[user+"/"+id] = false
			}
		}
	}
	return stopped, nil
}

// Sweep is a part of the port.ResourceType. In a rollback, it starts the units that golem had stopped, after their files are restored.
func (r userReconciler) Sweep(ctx context.Context, w *port.World) ([]*port.Turn, error) {
	stopped, err := stoppedSince(w)
	if err != nil {
		return nil, err
	}
	var turns []*port.Turn
	for _, resource := range startOrder(slices.Sorted(maps.Keys(stopped)), "") {
		now, err := userUnits{}.Look(ctx, w, resource)
		if err != nil {
			return nil, err
		}
		if now.Unknown || wishOf(w.Declares(userSort, resource)).state != "" || !canStartAgain(w, resource, now) {
			continue
		}
		to := now
		to.Running, to.Loops = !stopped[resource].looped, stopped[resource].looped
		t := r.SweepTurn(w, resource, now, to, "")
		t.Step.Before, t.Step.After = w.Record(userSort, resource), w.Record(userSort, resource)
		t.Seen, t.RunsPrograms = nil, true
		t.Units = []port.UnitEffect{{Do: "start", Unit: shownName(resource), Key: stopped[resource].by, Reason: golemStopped}}
		turns = append(turns, t)
	}
	return turns, nil
}

// canStartAgain reports whether a unit will be stopped, but able to start, at the end of the run.
func canStartAgain(w *port.World, resource string, now userUnit) bool {
	if w.Applying {
		return !now.up() && !now.Masked && now.unit.Known()
	}
	if runs, planned := systemd.Planned(w, systemd.UserUnitOf(now.manager.UID)); planned && !runs {
		return false
	}
	if foreseen, ok := UserReconciler.Foreseen(w, resource); ok {
		now = foreseen
	}
	if runs, planned := systemd.Planned(w, resource); planned {
		now.Running = runs
	}
	return !now.up() && !now.Masked
}
