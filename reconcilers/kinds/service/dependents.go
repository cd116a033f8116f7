package service

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/state"
)

// When a unit stops, systemd stops its dependents and never starts them again. A rollback starts them, whichever kind
// stopped the unit.

// dependentsSuffix forms a journal key like "db.service/dependents", which lists the units that stopped along with
// db.service. It cannot clash with a unit's name, which has no slash.
const dependentsSuffix = "/dependents"

// NoteDependents records the running units that systemd stops along with the units that t stops, so that a rollback
// can start them again.
func NoteDependents(ctx context.Context, w *port.World, t *port.Turn) error {
	if t.Sort == Sort && len(t.Set) > 0 {
		return nil // updateLedger records the dependents of a service that is declared stopped
	}
	for _, u := range t.Units {
		if u.Do != "stop" {
			continue
		}
		dependents, err := StopsWith(ctx, w, u.Unit)
		if err != nil {
			return err
		}
		if len(dependents) > 0 { // set and delete the entry: a rollback finds it in the journal's history, but no current state remains
			port.SetLedgerEntry(t, w, Sort, u.Unit+dependentsSuffix, &dependents)
			setEntry(t, w, u.Unit+dependentsSuffix, nil)
		}
	}
	return nil
}

// stoppedDependents returns the units that systemd stopped because golem stopped a unit that they require, like
// {"web.service": ["db.service"]}. It considers only required units that this rollback restores.
func stoppedDependents(w *port.World) (map[string][]string, error) {
	needs := map[string][]string{}
	for _, s := range w.TakenBack {
		for _, c := range s.Ledger {
			needed, hasSuffix := strings.CutSuffix(c.Resource, dependentsSuffix)
			listsDependents := hasSuffix && c.Sort == Sort && c.After != nil
			if !listsDependents || !isBack(w, s) {
				continue
			}
			var dependents []string
			if err := json.Unmarshal(c.After.Body, &dependents); err != nil {
				return nil, fmt.Errorf("read the units that stopped with %s: %w", needed, err)
			}
			for _, id := range dependents {
				needs[id] = append(needs[id], needed)
			}
		}
	}
	return needs, nil
}

// isBack reports whether the rollback restores the package or unit that s changed, and does not declare it stopped.
func isBack(w *port.World, s *state.Step) bool {
	if s.Status != state.Done {
		return false
	}
	if g := w.Declares(s.Sort, s.Resource); g != nil {
		return !port.Absent(g.Attrs) && port.Str(g.Attrs, "state") != "stopped"
	}
	wasDeclaredAbsent := slices.ContainsFunc(s.Glyphs, func(g state.StepGlyph) bool { return g.New != nil && port.Absent(g.New.Attrs) })
	return wasDeclaredAbsent || w.Ledger[host.RecordKey(s.Sort, s.Resource)] != nil
}

// startDependents plans, in a rollback, to start the units that stopped along with a dependency. It skips units that a
// glyph declares or sweepLedger handles, since those are planned separately.
func startDependents(ctx context.Context, w *port.World) (turns []*port.Turn, err error) {
	needs, err := stoppedDependents(w)
	if err != nil {
		return nil, err
	}
	for _, id := range slices.Sorted(maps.Keys(needs)) {
		isDeclared := declaredState(w, id) != "" || w.Declares("process", strings.TrimSuffix(id, ".service")) != nil
		ran, isKnown := historyOf(w).ran[id]
		wasStopped := isKnown && !ran
		if isDeclared || wasStopped || w.Ledger[host.RecordKey(Sort, id)] != nil {
			continue
		}
		found, err := systemd.FindAll(ctx, w, append([]string{id}, needs[id]...)...)
		if err != nil {
			return nil, err
		}
		lacksNeed := w.Applying && !slices.ContainsFunc(needs[id], func(needed string) bool { return found[needed].Running() })
		if !found[id].Startable() || willRun(w, found[id]) || lacksNeed {
			continue
		}
		t, err := ledgerTurn(ctx, w, found[id], &ledgerEntry{Done: effects{Stopped: true}}, "start", "it stopped with "+needs[id][0])
		if err != nil {
			return nil, err
		}
		turns = append(turns, t)
	}
	return turns, nil
}
