package command

import (
	"context"
	"encoding/json"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
	"golem/state"
)

// ReadBack implements port.Reconciler. It reads the files of a captured command, and the path in `creates` of any other.
// It does not run `unless` or `onlyif`, which may have side effects.
func (r reconciler) ReadBack(_ context.Context, w *port.World, reading *port.Reading) error {
	m, acts, err := r.ChangeOf(reading)
	if err != nil || !acts {
		return err
	}
	if reading.Turn == nil {
		return readBackUndone(w, reading, m)
	}
	if m.To.back != nil {
		m.To.back.ReadBack(w, reading)
	}
	if m.To.back != nil && m.To.way == restoring {
		m.To.back.ReadBackOmitted(reading, m.To.was.paths())
	}
	wasCreatedByGolem := m.From.Ran != "" && !wasDoneBefore(reading.Step.Before)
	if reading.Turn.Removes() && wasCreatedByGolem {
		return readBackCreates(w, reading.Step, m.Glyph)
	}
	return nil
}

// readBackUndone reads back a step that was undone without a plan.
func readBackUndone(w *port.World, r *port.Reading, m change) error {
	held := m.To.Held
	if m.To.Baseline != nil {
		held = lastRun(r.Step)
	}
	isFirstRun := m.To.Ran == "" && m.To.Asks != "" && m.From.Ran != ""
	if held == nil && isFirstRun {
		return readBackCreates(w, r.Step, m.Glyph)
	}
	if held == nil {
		return nil
	}
	if err := held.Paths.Open(w.Blobs); err != nil {
		return err
	}
	rules, err := stepRules(w, held)
	if err == nil {
		changeset.ReadBack(w, r, held.paths(), rules)
	}
	return err
}

// readBackCreates records in s if the path in `creates` has outlasted the command's `undo`. Another attempt would not help,
// and the script may keep the path on purpose, so the step still counts as ended.
func readBackCreates(w *port.World, s *state.Step, g *scrolls.Glyph) error {
	creates := argumentsOf(g.Attrs).creates
	hasOwnUndo := hasUndo(g) && !captures(g)
	if creates == "" || !hasOwnUndo || w.HasPathRecord(creates) {
		return nil
	}
	there, err := exists(w.Host, creates)
	if err != nil || !there {
		return err
	}
	if names, err := w.Host.ReadDir(creates); err == nil && len(names) > 0 {
		return nil // the directory may hold somebody else's files
	}
	shown := host.Quoted(creates)
	if slices.Contains(g.Secret, "creates") {
		shown = "what it creates"
	}
	s.Stays, s.NotRestored = "its undo ran, but "+shown+" is still there", true
	return nil
}

// wasDoneBefore reports whether a guard found the command's result on the host before golem ever ran the command.
func wasDoneBefore(rec *state.Record) bool {
	var found State
	return rec == nil || json.Unmarshal(rec.Found, &found) != nil || found.Done != ""
}
