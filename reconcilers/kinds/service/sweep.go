package service

import (
	"context"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/state"
)

// Sweep plans the cleanup at the end of a run: it stops unneeded dependencies, and in a rollback starts units again.
func (Reconciler) Sweep(ctx context.Context, w *port.World) ([]*port.Turn, error) {
	if !w.Host.IsUp() {
		return nil, nil
	}
	starts, err := startDependents(ctx, w)
	if err != nil {
		return nil, err
	}
	turns, err := sweepLedger(ctx, w)
	return append(turns, starts...), err
}

// ledgerUnits returns the units that golem started or stopped for another unit's sake, sorted by name.
func ledgerUnits(w *port.World) (ids []string) {
	for _, line := range w.Ledger {
		if line != nil && line.Sort == Sort {
			ids = append(ids, line.Resource)
		}
	}
	slices.Sort(ids)
	return ids
}

// sweepLedger plans to stop the units that started only as dependencies and are no longer needed. It forgets the units
// that somebody else has started or stopped since. In a rollback, it also starts units that golem stopped.
func sweepLedger(ctx context.Context, w *port.World) ([]*port.Turn, error) {
	ids := slices.DeleteFunc(ledgerUnits(w), func(id string) bool { return declaredState(w, id) != "" })
	if len(ids) == 0 || !w.Host.Systemd() {
		return nil, nil
	}
	found, err := systemd.FindAll(ctx, w, ids...)
	if err != nil {
		return nil, err
	}
	var turns []*port.Turn
	entries, unneeded := map[string]*ledgerEntry{}, map[string]*systemd.Unit{} // candidates for a stop
	for _, id := range ids {
		entry, err := entryOf(w, id)
		if err != nil {
			return nil, err
		}
		switch running := willRun(w, found[id]); {
		case entry.Done.Started != running || !found[id].Known():
			turns = append(turns, forgetTurn(w, id))
		case running && !systemd.System.Refusal("stop", found[id]).Allows(): // it started as a dependency, and may stop only as one
			turns = append(turns, forgetTurn(w, id))
		case running:
			entries[id], unneeded[id] = entry, found[id]
		case entry.Done.Stopped:
			t, err := startAgain(ctx, w, found[id], entry)
			if err != nil {
				return nil, err
			}
			if t != nil {
				turns = append(turns, t)
			}
		}
	}
	if err := spareNeeded(lookupOf(ctx, w, systemd.System), unneeded, func(u *systemd.Unit) bool { return willRun(w, u) }); err != nil {
		return nil, err
	}
	for _, id := range ids {
		if entry := entries[id]; unneeded[id] != nil {
			t, err := ledgerTurn(ctx, w, found[id], entry, "stop", "started with "+string(entry.By)+", and nothing needs it any more")
			if err != nil {
				return nil, err
			}
			turns = append(turns, t)
		}
	}
	return turns, nil
}

// forgetTurn plans to forget that golem started or stopped a unit, and leaves the unit alone.
func forgetTurn(w *port.World, id string) *port.Turn {
	t := &port.Turn{Request: port.Request{Sort: Sort, Resource: id, LastWave: true}, Step: ledgerStep(w, id)}
	setEntry(t, w, id, nil)
	return t
}

// ledgerStep returns the journal entry for handling a unit in the cleanup at the end of a run. If a glyph declares the
// unit, its record stays unchanged.
func ledgerStep(w *port.World, id string) *state.Step {
	rec := w.Record(Sort, id)
	return &state.Step{Sort: Sort, Resource: id, Before: rec, After: rec}
}

// ledgerTurn plans to start or stop a unit at the end of the run, and to forget golem's earlier stop or start of it.
func ledgerTurn(ctx context.Context, w *port.World, u *systemd.Unit, entry *ledgerEntry, do, reason string) (*port.Turn, error) {
	r := port.Request{Sort: Sort, Resource: u.ID, LastWave: true}
	t := &turn{
		Turn: &port.Turn{Request: r, Acts: true, RunsPrograms: true, Step: ledgerStep(w, u.ID)},
		w:    w, unit: u, found: &entry.Found, did: entry.Done, entry: entry,
	}
	t.Work = t
	var err error
	if t.now, err = stateOf(ctx, w, u, t.did, do == "start"); err != nil {
		return nil, err
	}
	t.add(do)
	t.Step.Inverse, t.Step.Expect = host.Encode(inverse{t.now}), host.Encode(expect{Runs: true})
	t.listUnit(do, u.ID, reason)
	setEntry(t.Turn, w, u.ID, nil)
	return t.Turn, nil
}
