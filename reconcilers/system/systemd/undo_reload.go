package systemd

import (
	"context"
	"errors"

	"golem/reconcilers/port"
)

// Some servers end on a reload that they cannot follow, as Apache does on another MPM. They may end after systemctl has returned.
// An undo owes such a server a start, whatever the policy allows (docs/design/services.md).

// SetUndoReload is called before a trigger's action on a system unit. It records whether that action is the reload of an undo.
func SetUndoReload(w *port.World, id string, isUndoReload bool) {
	actionLogOf(w.Host).undoReloads.Store(id, isUndoReload)
}

// isReloadedByUndo reports whether the latest trigger on a system unit was the reload of an undo.
func isReloadedByUndo(w *port.World, id string) bool {
	isUndoReload, _ := actionLogOf(w.Host).undoReloads.Load(id)
	return isUndoReload == true
}

// AwaitUndoReload gives a unit a moment to end after an undo's reload, if the policy has no watch.
func AwaitUndoReload(ctx context.Context, w *port.World) error {
	if w.UpTime >= LookEvery {
		return nil
	}
	return w.Host.Wait(ctx, LookEvery)
}

// EndedByUndo returns the unit that went down after an undo had reloaded it, if err says so, and otherwise "".
func EndedByUndo(err error) string {
	if failure, isOfUnit := errors.AsType[*Error](err); isOfUnit && failure.isEndedByUndo {
		return failure.Unit
	}
	return ""
}
