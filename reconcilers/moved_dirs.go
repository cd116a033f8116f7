package reconcilers

import (
	"golem/reconcilers/port"
	"golem/reconcilers/undo/moves"
	"golem/scrolls"
	"golem/state"
)

// FollowMovedDirs finds managed directories that root has moved and replaced with a link, and updates their paths in snap.
// If a link is ambiguous, the error is a port.UnavailableError.
func FollowMovedDirs(w *port.World, snap *state.Snapshot, declared []*scrolls.Glyph, inRun func(*state.Applied) bool) ([]state.MovedDir, error) {
	return (&moves.Search{World: w, Snapshot: snap, Declared: declared, InRun: inRun, FormOf: FormOf}).Follow()
}
