package service

import (
	"encoding/json"
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// effects records golem's changes to a unit that have not been undone. Each is undone separately. The journal stores them.
type effects struct {
	Started bool `json:"started,omitempty"` // golem started the unit, which was not running
	Stopped bool `json:"stopped,omitempty"` // golem stopped the unit, which ran before golem managed it or was started by somebody else
	// Fresh is true if golem started the unit the last time that it applied the glyph.
	Fresh bool `json:"fresh,omitempty"`
	// Made are the links by which golem enabled or masked the unit. Taken are those that
	// golem removed.
	Made  []systemd.Link `json:"made,omitempty"`
	Taken []systemd.Link `json:"taken,omitempty"`
	// With lists the units that golem stopped along with this unit: its dependents, and the sockets, timers and paths that
	// would start it again.
	With []string `json:"with,omitempty"`
}

// start records that golem starts the unit. It does nothing if the unit already ran.
func (e *effects) start(ran bool) {
	if !ran {
		e.Started, e.Stopped = !e.Stopped, false
	}
}

// stop records that golem stops the unit. Pass true for state = "stopped", and false if the stop only undoes golem's
// own start.
func (e *effects) stop(declared bool) {
	e.Stopped = !e.Started && declared
	e.Started = false
}

// leftStopped reports whether golem left the unit, or a related unit, stopped.
func (e *effects) leftStopped() bool { return e.Stopped || len(e.With) > 0 }

// relink records a change of the unit's links. A link that is back in its original state is dropped from Made and Taken.
func (e *effects) relink(before, after []systemd.Link) {
	for _, l := range notIn(before, after) {
		if hasPath(e.Made, l) {
			e.Made = without(e.Made, l)
		} else {
			e.Taken = append(e.Taken, l)
		}
	}
	for _, l := range notIn(after, before) {
		if has(e.Taken, l) {
			e.Taken = without(e.Taken, l)
		} else {
			e.Made = append(e.Made, l)
		}
	}
}

// A ledgerEntry records a unit that golem left stopped, or started only as a dependency. If a glyph declares the unit
// later, the entry provides its original state.
type ledgerEntry struct {
	Found unitState `json:"found"`
	Done  effects   `json:"done"`
	// By is the glyph for which golem started or stopped the unit.
	By scrolls.Key `json:"by,omitempty"`
}

// entryOf returns the journal's entry for a unit that golem left stopped or started as a dependency, or nil.
func entryOf(w *port.World, id string) (*ledgerEntry, error) {
	line := w.Ledger[host.RecordKey(Sort, id)]
	if line == nil {
		return nil, nil
	}
	var entry ledgerEntry
	if err := json.Unmarshal(line.Body, &entry); err != nil {
		return nil, fmt.Errorf("read what was found of %s: %w", host.Quoted(id), err)
	}
	return &entry, nil
}

// setEntry stores a unit's ledgerEntry as part of the planned change t; nil removes the entry.
func setEntry(t *port.Turn, w *port.World, id string, entry *ledgerEntry) {
	port.SetLedgerEntry(t, w, Sort, id, entry)
}

// updateLedger records the other units that start or stop along with this one. It also records the unit itself if no
// glyph declares its state any more, but golem's start or stop of it remains in effect.
func (t *turn) updateLedger() error {
	t.Step.Ledger = nil
	hasObsoleteEntry := t.entry != nil && (t.want.state != "" || t.entry.Done.Started != t.now.running())
	losesRecord := t.glyph == nil && t.layer != nil && t.found != nil
	staysStopped := t.did.leftStopped() && !t.unit.Running() && !t.does("start")
	switch {
	case t.glyph != nil && hasObsoleteEntry:
		setEntry(t.Turn, t.w, t.Resource, nil) // the entry is outdated, or the glyph's own journal record now has its content
	case losesRecord && staysStopped:
		setEntry(t.Turn, t.w, t.Resource, &ledgerEntry{Found: *t.found, Done: t.did, By: t.key()})
	case t.neededBy() != "":
		setEntry(t.Turn, t.w, t.Resource, &ledgerEntry{Found: *t.found, Done: effects{Started: true}, By: t.key()})
	}
	if t.does("stop") && t.want.state == "stopped" {
		if err := t.enter(t.stopsWith(), "active", effects{Stopped: true}); err != nil {
			return err
		}
	}
	if err := t.enter(t.rivals(), "active", effects{Stopped: true}); err != nil {
		return err
	}
	for _, id := range t.restarts {
		setEntry(t.Turn, t.w, id, nil)
	}
	return nil
}

// enter journals that the given units start or stop because of this unit, with their previous ActiveState. If that
// reverses an earlier start or stop by golem, it deletes the unit's entry instead.
func (t *turn) enter(ids []string, found string, did effects) error {
	for _, id := range ids {
		known, err := recordExplains(t.w, id, did.Started)
		if err != nil {
			return err
		}
		if known {
			continue
		}
		was, err := entryOf(t.w, id)
		switch {
		case err != nil:
			return err
		case was == nil:
			setEntry(t.Turn, t.w, id, &ledgerEntry{Found: unitState{Active: found}, Done: did, By: t.key()})
		case was.Done.Started != did.Started:
			setEntry(t.Turn, t.w, id, nil)
		}
	}
	return nil
}

// recordExplains reports whether a unit that starts or stops as a side effect needs no extra journal entry. That is so
// if the unit has its own glyph, and either the glyph decides its state or the unit returns to its state from before
// golem.
func recordExplains(w *port.World, id string, running bool) (bool, error) {
	rec := w.Record(Sort, id)
	if rec == nil || len(rec.Layers) == 0 {
		return false, nil
	}
	state := wishOf(rec.Layers[0].Glyph).state
	staysDeclared := state != "" && state == declaredState(w, id)
	if staysDeclared && (state == "running" || !running) {
		return true, nil
	}
	var found unitState
	if err := json.Unmarshal(rec.Found, &found); err != nil {
		return false, fmt.Errorf("read what was found of %s: %w", host.Quoted(id), err)
	}
	return found.running() == running, nil
}

// declaredState returns the state that any scroll declares for a unit after the run: "running", "stopped" or "".
func declaredState(w *port.World, id string) string { return wishOf(w.Declares(Sort, id)).state }

// recordDependencies records the dependencies that systemd started with this unit, so that golem can stop them later.
// It skips units that one of the other planned changes starts.
func (t *turn) recordDependencies(found map[string]*systemd.Unit, turns []*port.Turn) error {
	var up []string
	for _, id := range t.pulls() {
		own := slices.ContainsFunc(turns, func(other *port.Turn) bool {
			o, ok := other.Work.(*turn)
			return ok && other.Resource == id && o.does("start")
		})
		if found[id].Running() && !own {
			up = append(up, id)
		}
	}
	return t.enter(up, "inactive", effects{Started: true})
}
