package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
	"golem/state"
)

// A Recovery describes the unfinished work of earlier runs that the next run undoes first.
type Recovery struct {
	Command string        `json:"command"`
	Started string        `json:"started"`
	Leaves  []string      `json:"leaves"`
	Keys    []scrolls.Key `json:"keys"`
	// Owed is true if no run was interrupted, but a finished run failed to undo Keys.
	Owed bool `json:"owed"`

	movesData          bool     // a rollback was interrupted after it began to move data
	hasStoppedServices bool     // a run was interrupted while it had services stopped for a checkpoint
	isUpgrade          bool     // the interrupted run was an upgrade of the host, or its rollback
	keepReason         error    // why the interrupted upgrade is not undone; nil if it is
	mayConvertData     bool     // a server in the interrupted upgrade may have converted its data
	mayRollBackAll     bool     // the policy may roll back the completed leaves, too
	unwatchedUnits     []string // the units whose restart or reload the interrupted run has not seen to succeed
	mayDropUndo        bool     // one of the failed undos is a command glyph's, which an apply may abandon
	otherLineages      []string // the lineages whose undo failed; empty if this lineage is among them
}

func (r *Recovery) affectsOnlyOtherScrolls() bool { return r != nil && len(r.otherLineages) > 0 }

func (r *Recovery) describe() string {
	glyphs := Count(len(r.Keys), "glyph", "glyphs")
	if r.affectsOnlyOtherScrolls() {
		who := "Another scroll, " + r.otherLineages[0] + ","
		if len(r.otherLineages) > 1 {
			who = "The scrolls " + phrases.AndList(r.otherLineages)
		}
		return fmt.Sprintf("%s could not undo %s yet; golem recover says why.", who, joinKeys(r.Keys))
	}
	if r.movesData {
		return fmt.Sprintf("The rollback of %s was interrupted while it moved the data of %s, whose services stay stopped. "+
			"This run first finishes that rollback, and plans again.", r.Started, joinKeys(r.Keys))
	}
	if r.hasStoppedServices {
		return "A run was interrupted while it copied a checkpoint. This run first starts the services that it had stopped."
	}
	if r.Owed {
		text := fmt.Sprintf("An earlier run could not undo %s in %s. This run tries that again first.", glyphs, strings.Join(r.Leaves, ", "))
		if r.mayDropUndo {
			text += " If a command's undo still fails, an apply gives it up."
		}
		return text
	}
	if r.keepReason != nil {
		return fmt.Sprintf("The %s of %s was interrupted, and its checks did not end: %v.", r.Command, r.Started, r.keepReason)
	}
	if r.mayConvertData {
		return fmt.Sprintf("The %s of %s was interrupted. This run first restores the packages from before it, unless a server may have converted its data: %s.",
			r.Command, r.Started, joinKeys(r.Keys))
	}
	if r.isUpgrade {
		return fmt.Sprintf("The %s of %s was interrupted. This run first restores the packages from before it: %s.", r.Command, r.Started, joinKeys(r.Keys))
	}
	unfinished := glyphs + " in " + strings.Join(r.Leaves, ", ")
	if len(r.Leaves) == 0 {
		unfinished = "no glyph"
	}
	text := fmt.Sprintf("The %s of %s was interrupted. This run first undoes what that left unfinished: %s.", r.Command, r.Started, unfinished)
	if len(r.unwatchedUnits) > 0 {
		text += fmt.Sprintf(" If %s then does not work, golem also undoes the finished leaves that set off its trigger, and plans again.",
			strings.Join(r.unwatchedUnits, " or "))
	}
	if r.mayRollBackAll {
		text += " If the host is worse than before that run, golem rolls back all of it, and plans again."
	}
	return text
}

// joinKeys joins up to three keys, and summarizes any others as "and N more".
func joinKeys(keys []scrolls.Key) string {
	const most = 3
	var names []string
	for _, key := range keys[:min(most, len(keys))] {
		names = append(names, string(key))
	}
	if more := len(keys) - most; more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}

// simulateRecovery updates the snapshot and the World as if an interrupted run had been undone, along with any steps
// whose undo failed earlier. It describes that work in Plan.Recovers.
func (pl *planner) simulateRecovery() error {
	dead, steps := pl.snap.Dead, pl.snap.Owed
	recovery := &Recovery{Leaves: []string{}, Keys: []scrolls.Key{}, Owed: dead == nil}
	if dead != nil {
		recovery.Command, recovery.Started, recovery.isUpgrade = dead.Run.Command, formatTimestamp(dead.Run.Started), dead.Run.Lineage == port.UpgradeLineage
		steps = slices.DeleteFunc(slices.Clone(steps), func(s *state.Step) bool { return s.Run == dead.Run.ID })
		steps = append(steps, dead.Steps...)
		recovery.mayRollBackAll = len(dead.Settled) > 0 && pl.plan.PolicyAt("").OnWorse == "rollback"
	} else if len(steps) == 0 {
		return nil
	}
	if !slices.ContainsFunc(steps, func(s *state.Step) bool { return s.Lineage == pl.Lineage }) && recovery.Owed {
		for _, step := range steps {
			recovery.otherLineages = append(recovery.otherLineages, step.Lineage)
		}
		slices.Sort(recovery.otherLineages)
		recovery.otherLineages = slices.Compact(recovery.otherLineages)
	}
	pl.snap.Applied, pl.snap.Records = slices.Clone(pl.snap.Applied), maps.Clone(pl.snap.Records)
	for _, step := range slices.Backward(steps) {
		if why := upgrade.WhyItStays(step); why != nil && step.Status == state.Done {
			recovery.keepReason = why
			continue
		}
		if upgrade := upgrade.RecordIn(step); upgrade != nil {
			recovery.mayConvertData = len(upgrade.Converts) > 0
		}
		if !slices.Contains(recovery.Leaves, step.Leaf) {
			recovery.Leaves = append(recovery.Leaves, step.Leaf)
		}
		if rec := TypeOfStep(step); rec.Reconciler != nil {
			if err := rec.Foresee(pl.Context, pl.World, step); err != nil {
				return err
			}
		}
		setOrDelete(pl.snap.Records, host.RecordKey(step.Sort, step.Resource), step.Before)
		for _, change := range step.Ledger {
			setOrDelete(pl.snap.Ledger, host.RecordKey(change.Sort, change.Resource), change.Before)
		}
		recovery.mayDropUndo = recovery.mayDropUndo || port.TypeOf(step.Sort).HasUndoScripts()
		parts := upgrade.PartsOf(step)
		if recovery.Owed && len(parts) == 0 { // a by-product's step has no glyphs, so list its resource
			recovery.Keys = append(recovery.Keys, scrolls.Key(step.Resource))
		}
		for _, part := range parts {
			recovery.Keys = append(recovery.Keys, part.Key)
		}
		for _, part := range step.Glyphs {
			if step.Status == state.Done {
				pl.snap.Applied = revertApplied(pl.snap, step, part)
			}
		}
	}
	// An unfinished run whose process is still running needs no recovery.
	if busy := pl.snap.Busy; busy == nil || dead == nil || busy.PID != dead.Run.PID {
		pl.plan.Recovers = recovery
	}
	return nil
}

// listUnwatchedUnits adds to Plan.Recovers the units for which a recovery may undo finished leaves.
func (pl *planner) listUnwatchedUnits() {
	recovery, dead := pl.plan.Recovers, pl.snap.Dead
	if recovery == nil || dead == nil || len(dead.Settled) == 0 {
		return
	}
	pl.queue.TakeOver(dead.Run.ID)
	for _, unit := range pl.queue.Units() {
		if unit.IsOpen() && unit.Note().Run == dead.Run.ID {
			recovery.unwatchedUnits = append(recovery.unwatchedUnits, unit.Name)
		}
	}
}

func setOrDelete[T any](in map[string]*T, key string, was *T) {
	if was == nil {
		delete(in, key)
	} else {
		in[key] = was
	}
}

// revertApplied reverts a completed step's change to one glyph in the list of applied glyphs.
func revertApplied(snap *state.Snapshot, step *state.Step, part state.StepGlyph) []state.Applied {
	applied := snap.Applied
	old := state.Applied{Lineage: step.Lineage, Key: part.Key, Leaf: part.Leaf, Glyph: part.Old, Sort: step.Sort, Resource: step.Resource, Changed: true}
	if part.Old.HasForeignShare() {
		return append(slices.DeleteFunc(applied, func(a state.Applied) bool { return a.Key == part.Key }), snap.Holders(old)...)
	}
	i := slices.IndexFunc(applied, func(a state.Applied) bool { return a.Lineage == step.Lineage && a.Key == part.Key })
	switch {
	case part.Old == nil && i >= 0:
		return slices.Delete(applied, i, i+1)
	case part.Old == nil:
		return applied
	case i >= 0:
		applied[i].Glyph = part.Old
		return applied
	}
	return append(applied, old)
}
