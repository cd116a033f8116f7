package command

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
	"golem/state"
)

// Foretell returns the plan's entry for running a command because a glyph in its `triggered_by` changes.
func (reconciler) Foretell(ctx context.Context, w *port.World, g *scrolls.Glyph, _, _ string) (*port.UnitEffect, error) {
	if isDescribed(g) {
		return &port.UnitEffect{Do: "run", Reason: "runs " + phrase(g), Caveat: caveatOf(ctx, w, g)}, nil
	}
	var more []string
	if len(argumentsOf(g.Attrs).onlyIf) > 0 {
		more = append(more, "if its `onlyif` succeeds then")
	}
	switch {
	case w.RollsBack && IsHandler(g):
		more = append(more, "it loads the restored files")
	case !hasUndo(g) && hasCheckpoint(ctx, w, g):
		more = append(more, undoneWithData)
	case !hasUndo(g) && !captures(g):
		more = append(more, "it has no undo: a rollback can only run it again")
		if len(w.TakenBack) > 0 {
			more = append(more, "what it did before this rollback stays")
		}
	}
	return &port.UnitEffect{Do: "run", Reason: strings.Join(more, "; ")}, nil
}

// undoneWithData is the remark on a command without an undo whose data has a checkpoint.
const undoneWithData = "golem rollback --data undoes it"

// caveatOf returns the remark that follows the description of a triggered command, or "".
func caveatOf(ctx context.Context, w *port.World, g *scrolls.Glyph) string {
	isRollback, isConditional := len(w.TakenBack) > 0, len(argumentsOf(g.Attrs).onlyIf) > 0
	canBeUndone := hasUndo(g) || captures(g) || IsHandler(g)
	switch {
	case w.RollsBack && IsHandler(g):
		return "it loads the restored files"
	case canBeUndone && isConditional:
		return "only if needed"
	case canBeUndone:
		return ""
	case hasCheckpoint(ctx, w, g):
		return undoneWithData
	case !isRollback:
		return "cannot be undone"
	case isConditional:
		return "only if needed; what it did before this rollback stays"
	}
	return "what it did before this rollback stays"
}

// triggered returns the version of a command to run when a glyph in its `triggered_by` changes. That is the version in
// the journal, which is older than g after a rollback. It returns nil if `onlyif` fails, or if a rollback has removed
// a command that is no handler.
func triggered(ctx context.Context, w *port.World, g *scrolls.Glyph, rec *state.Record) (*scrolls.Glyph, error) {
	isManaged := rec != nil && len(rec.Layers) > 0
	if !isManaged && !IsHandler(g) {
		return nil, nil
	}
	if isManaged && Kind.CID(rec.Layers[0].Glyph) != Kind.CID(g) {
		g = rec.Layers[0].Glyph
	}
	if len(argumentsOf(g.Attrs).onlyIf) > 0 {
		if holds, err := askGuard(ctx, w, g, "onlyif"); err != nil || !holds {
			return nil, err
		}
	}
	return g, nil
}

// Fire runs a command because a glyph that it is triggered by has changed.
func (reconciler) Fire(ctx context.Context, w *port.World, g *scrolls.Glyph, resource, _ string) (did bool, err error) {
	defer w.Forget()
	declared := g
	if g, err = triggered(ctx, w, g, w.Record(Sort, resource)); err != nil || g == nil {
		return false, err
	}
	if captures(g) { // a rollback has restored this version's files; with `capture`, it must not run directly on the host
		return false, nil
	}
	if err := takeCheckpoint(ctx, w, declared); err != nil {
		return false, err
	}
	did, err = runAndCheck(ctx, w, g)
	return did, retryIfSafe(g, false, err)
}

// FiresAsStep is a part of the port.ResourceType. A triggered run of a command with `capture` needs its own journal entry,
// so that its changes can be undone.
func (reconciler) FiresAsStep(g *scrolls.Glyph) bool { return captures(g) }

// TriggerTurn is a part of the port.ResourceType. It plans a triggered run of a command with `capture`. The previous run is
// not undone, and the new file changes are added to the recorded ones.
func (reconciler) TriggerTurn(ctx context.Context, w *port.World, g *scrolls.Glyph, resource string) (_ *port.Turn, err error) {
	rec, declared := w.Record(Sort, resource), g
	if g, err = triggered(ctx, w, g, rec); err != nil || g == nil {
		return nil, err
	}
	if err := takeCheckpoint(ctx, w, declared); err != nil {
		return nil, err
	}
	var left State
	if err := json.Unmarshal(rec.After, &left); err != nil {
		return nil, fmt.Errorf("read the record of %s: %w", g.Key, err)
	}
	to := State{Ran: left.Ran, runs: true, way: triggering}
	held, err := heldBy(w, rec)
	if err != nil {
		return nil, err
	}
	if to.givesUpEarlier, err = changeset.RPMWorkedSince(w, held.paths()); err != nil {
		return nil, err
	} else if to.givesUpEarlier {
		held = nil
	}
	rules, err := rulesFor(w, resource, held, changeset.Remove)
	if err == nil {
		to.found, err = changeset.FindData(w, held.paths(), rules)
	}
	after := *rec
	after.Layers = slices.Clone(rec.Layers)
	return &port.Turn{
		Request: port.Request{Sort: Sort, Resource: resource, Record: rec}, Acts: true, RunsPrograms: true,
		Step: &state.Step{Sort: Sort, Resource: resource, Before: rec, After: &after, Expect: host.Encode(to)},
		Work: &single.Work[State]{Change: change{Resource: resource, From: State{Ran: left.Ran}, To: to, Glyph: g}},
	}, err
}
