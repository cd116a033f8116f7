package plan

import (
	"errors"
	"fmt"

	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/state"
)

// followMovedDirs finds the directories that the root user has moved and replaced by symlinks, and rewrites their paths
// in the snapshot's records (ADR 0102).
func (pl *planner) followMovedDirs() error {
	picks, err := pl.Choice.Pick(pl.Scroll, pl.Lineage, pl.snap.Applied)
	if err != nil {
		return err
	}
	inRun := func(a *state.Applied) bool { return a.Lineage == pl.Lineage && picks.Has(a.Key) }
	pl.plan.MovedDirs, err = reconcilers.FollowMovedDirs(pl.World, pl.snap, picks.Of(pl.allGlyphs), inRun)
	for _, dir := range pl.plan.MovedDirs {
		for _, step := range pl.World.TakenBack {
			step.Follow(dir)
		}
		pl.World.Host.Trace.Lose(errors.New("a directory has moved"))
		pl.World.Notes = append(pl.World.Notes, fmt.Sprintf("%s has moved to %s. golem's records and originals follow it.", host.Quoted(dir.From), host.Quoted(dir.To)))
	}
	return err
}
