package plan

import (
	"errors"
	"fmt"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/moves"
	"golem/scrolls"
	"golem/state"
)

// followMovedDirs finds the directories that the root user has moved and replaced by symlinks, and rewrites their paths
// in the snapshot's records.
func (pl *planner) followMovedDirs() error {
	picks, err := pl.Choice.Pick(pl.Scroll, pl.Lineage, pl.snap.Applied)
	if err != nil {
		return err
	}
	inRun := func(a *state.Applied) bool { return a.Lineage == pl.Lineage && picks.Has(a.Key) }
	pl.plan.MovedDirs, err = followMovedDirs(pl.World, pl.snap, picks.Of(pl.allGlyphs), inRun)
	for _, dir := range pl.plan.MovedDirs {
		for _, step := range pl.World.TakenBack {
			step.Follow(dir)
		}
		pl.World.Host.Trace.Lose(errors.New("a directory has moved"))
		pl.World.Notes = append(pl.World.Notes, fmt.Sprintf("%s has moved to %s. golem's records and originals follow it.", host.Quoted(dir.From), host.Quoted(dir.To)))
	}
	return err
}

// followMovedDirs finds managed directories that root has moved and replaced with a link, and updates their paths in snap.
// If a link is ambiguous, the error is a port.UnavailableError.
func followMovedDirs(w *port.World, snap *state.Snapshot, declared []*scrolls.Glyph, inRun func(*state.Applied) bool) ([]state.MovedDir, error) {
	return (&moves.Search{World: w, Snapshot: snap, Declared: declared, InRun: inRun, FormOf: port.FormOf}).Follow()
}
