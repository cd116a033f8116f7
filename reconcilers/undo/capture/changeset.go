package capture

import (
	"context"
	"fmt"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
)

// A MovedError reports a conflict: the command changed a path in its sandbox, and another process changed it on the host.
type MovedError struct{ Path, Why string }

func (e *MovedError) Error() string {
	return fmt.Sprintf("%s %s since the command started; nothing was changed", host.Quoted(e.Path), e.Why)
}

// Retryable returns true: the command can run again on a fresh copy of the host.
func (*MovedError) Retryable() bool { return true }

// Hint advises stopping the process that keeps writing to the file.
func (*MovedError) Hint() string { return "stop what writes there, and run it again" }

// Put changes each path on the host from its Before state to its After state. Where possible, it installs a new directory
// and all its contents with a single rename.
func Put(ctx context.Context, h *host.Host, blobs host.Blobs, keep replace.Keeper, paths []changeset.Path) error {
	paths, err := moveTrees(h, paths)
	if err != nil {
		return err
	}
	return changeset.Put(ctx, h, blobs, keep, paths)
}

// Keep stores in the journal all file content that an undo of paths will need.
func Keep(w *port.World, store port.Store, paths []changeset.Path) error {
	return changeset.Keep(w, store, paths)
}
