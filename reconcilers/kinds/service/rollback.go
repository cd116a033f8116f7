package service

import (
	"context"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/state"
)

// golemStopped is the reason that the plan shows when a rollback starts a unit that golem had stopped.
const golemStopped = "it was running in the revision that this rolls back to"

// loopedBefore reports whether a unit was in a restart loop before the steps that this rollback undoes. It will loop
// again, so golem does not wait for it to stay up.
func loopedBefore(w *port.World, id string) bool {
	return historyOf(w).looped[id]
}

// historyOf returns the cached history of the steps that this rollback undoes. It is empty for other runs.
func historyOf(w *port.World) *history {
	return port.Remember(w, "ran before", func() *history { return readHistory(w.TakenBack) })
}

// A history records whether each unit was running, or in a restart loop, before the first step that started or stopped it.
type history struct {
	ran, looped map[string]bool
	err         error
}

// readHistory builds a history from steps, which must be sorted oldest first.
func readHistory(steps []*state.Step) *history {
	h := &history{ran: map[string]bool{}, looped: map[string]bool{}}
	note := func(id string, ran bool) {
		if _, noted := h.ran[id]; !noted {
			h.ran[id] = ran
		}
	}
	for _, s := range steps {
		if s.Sort != Sort || s.Status != state.Done {
			continue
		}
		before, expect, err := readStep(s)
		if err != nil {
			h.err = err
			return h
		}
		if !expect.Runs {
			continue
		}
		if repairsAStart(s) {
			note(s.Resource, false)
			continue
		}
		if _, noted := h.ran[s.Resource]; !noted {
			h.looped[s.Resource] = before.Sub == systemd.AutoRestart
		}
		note(s.Resource, before.running())
		for id, active := range before.Beside {
			note(id, systemd.IsUp(active))
		}
		for _, id := range before.Rivals {
			note(id, true)
		}
		for _, id := range before.Pulls {
			note(id, false)
		}
	}
	return h
}

// decideRollback plans, in a rollback, to start a unit that golem had stopped, and the units that stopped with it.
// Merely removing a glyph from the scroll never starts a unit.
func (t *turn) decideRollback() error {
	past := historyOf(t.w)
	ran := past.ran[t.unit.ID]
	if past.err != nil || (!ran && !t.up()) { // the service stays stopped; if only its socket ran, Sweep starts that
		return past.err
	}
	t.restarts = slices.DeleteFunc(slices.Clone(t.did.With), func(id string) bool { return !past.ran[id] || !t.stillStopped(id) })
	wasStoppedByGolem := ran && t.did.Stopped
	needsStart := wasStoppedByGolem && (!t.up() || t.plannedStart())
	if needsStart || len(t.restarts) > 0 {
		t.add("start")
	}
	return nil
}

// plannedStart reports whether the approved plan starts the unit. By now it may already run, as another unit's dependency.
func (t *turn) plannedStart() bool {
	if t.Planned == nil {
		return false
	}
	planned, ok := t.Planned.Work.(*turn)
	return ok && planned.does("start")
}

// startAgain plans to start a unit that golem had stopped. It returns nil unless this run rolls back to a revision in
// which the unit ran.
func startAgain(ctx context.Context, w *port.World, u *systemd.Unit, entry *ledgerEntry) (*port.Turn, error) {
	if past := historyOf(w); past.err != nil || !past.ran[u.ID] {
		return nil, past.err
	}
	return ledgerTurn(ctx, w, u, entry, "start", golemStopped)
}
