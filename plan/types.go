package plan

import (
	"context"

	_ "golem/reconcilers" // registers the resource types
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
) // registers the resource types

// This file asks the resource types about planned changes, for the plan and for the run.

// Batch returns the longest prefix of the planned changes that can be applied together, as in one apt transaction.
func Batch(turns []*port.Turn) []*port.Turn {
	batch := TypeOfRequest(turns[0].Request).Batches.Batch
	if batch == nil {
		return turns[:1]
	}
	end := 1
	canJoin := func(t *port.Turn) bool { return t.Step != nil && t.Sort == turns[0].Sort && t.Leave == turns[0].Leave }
	for end < len(turns) && canJoin(turns[end]) {
		end++
	}
	return turns[:batch(turns[:end])]
}

// review returns the problems that the types find among the glyphs of all kinds.
func review(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph) (all []port.Mistake) {
	for _, t := range port.Types() {
		if t.Review != nil {
			all = append(all, t.Review(ctx, w, glyphs)...)
		}
	}
	return all
}

// freesPorts reports whether a planned change runs programs with unknown effects, and so may release any network port.
func freesPorts(t *port.Turn) bool {
	return t.Acts && t.RunsPrograms && !port.TypeOf(t.Sort).TellsPorts
}

// FiresInRollback reports whether a glyph's triggers still fire in a rollback that removes the glyph.
func FiresInRollback(g *scrolls.Glyph) bool {
	fires := port.TypeOfGlyph(g).Triggers.FiresInRollback
	return fires != nil && fires(g)
}

// DataOf returns the data of t's glyph, if that may get a checkpoint. Otherwise the set has no key.
func DataOf(ctx context.Context, w *port.World, t *port.Turn) (set port.DataSet, mayMigrate bool, _ error) {
	if !mayHaveCheckpoint(w, t) {
		return set, false, nil
	}
	return port.TypeOf(t.Sort).Data.DataOf(ctx, w, t)
}

// mayHaveCheckpoint reports whether t's glyph names data to copy, or leaves that to its kind.
func mayHaveCheckpoint(w *port.World, t *port.Turn) bool {
	if len(t.Set) == 0 || port.TypeOf(t.Sort).Data.DataOf == nil {
		return false
	}
	return checkpoint.IsWanted(w, t.Set[0]) || (t.Acts && checkpoint.FindsData(w, t.Set[0]))
}

// checkEarlierCode fails if a rollback's change cannot restore the version that a checkpoint's data belongs to.
func checkEarlierCode(t *port.Turn) error {
	if check := port.TypeOf(t.Sort).Data.CheckEarlierCode; check != nil && t.Acts {
		return check(t)
	}
	return nil
}

// showRestart makes the plan of a glyph say that its services stop for a move. The run plans again after the move, and starts them.
func showRestart(t *port.Turn) {
	const reason = "it stops while the data moves"
	switch g, showAll := t.Set[0], port.TypeOf(t.Sort).Data.ShowRestarts; {
	case len(t.Noops) == 1:
		t.Noops, t.Changes = nil, []port.Change{{Key: g.Key, Kind: g.Kind, Op: state.Repair, Effect: port.EffectWrite, Verb: "restart", Reason: reason}}
	case showAll != nil:
		showAll(t, reason)
	}
}
