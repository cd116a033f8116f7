package plan

import (
	"errors"
	"fmt"

	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/state"
)

// followMovedDirs updates the paths in the records for directories that root has moved and replaced by symlinks (ADR
// 0102).
func (m *planner) followMovedDirs() error {
	picks, err := m.Choice.Pick(m.Scroll, m.Lineage, m.snap.Applied)
	if err != nil {
		return err
	}
	inRun := func(a *state.Applied) bool { return a.Lineage == m.Lineage && picks.Has(a.Key) }
	m.plan.MovedDirs, err = reconcilers.FollowMovedDirs(m.World, m.snap, picks.Of(m.allGlyphs), inRun)
	for _, dir := range m.plan.MovedDirs {
		for _, step := range m.World.TakenBack {
			step.Follow(dir)
		}
		m.World.Host.Trace.Lose(errors.New("a directory has moved"))
		m.World.Notes = append(m.World.Notes, fmt.Sprintf("%s has moved to %s. golem's records and originals follow it.", host.Quoted(dir.From), host.Quoted(dir.To)))
	}
	return err
}
