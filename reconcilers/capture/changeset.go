package capture

import (
	"context"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
)

// This file has the released names for change sets. Package changeset implements them.

type (
	// A Path is one path that a command changed, with both of its sides. The journal has it as JSON.
	Path = changeset.Path
	// A List is paths as a record of the journal has them. Open it before Paths is used.
	List = changeset.List
	// A Stored names bytes of the journal.
	Stored = changeset.Stored
	// A Return is the undo of a command's changes, worked out on the host as it is.
	Return = changeset.Return
	// A MovedError says that somebody else changed what the command changed, too.
	MovedError = changeset.MovedError
)

// Put leads the host from the one side of some paths to the other. A new directory is moved in with all that it holds.
func Put(ctx context.Context, h *host.Host, blobs host.Blobs, keep swap.Keeper, paths []Path) error {
	paths, err := moveTrees(h, paths)
	if err != nil {
		return err
	}
	return changeset.Put(ctx, h, blobs, keep, paths)
}

// Record makes the list of some paths that a record can hold. All bytes that they name have been put.
func Record(store port.Store, paths []Path) (List, error) { return changeset.Record(store, paths) }

// Keep gives the journal every byte that an undo will need.
func Keep(w *port.World, store port.Store, paths []Path) error {
	return changeset.Keep(w, store, paths)
}

// KeepBack gives the journal every byte that an undo displaces, and makes the list of its paths.
func KeepBack(w *port.World, store port.Store, r *Return) (List, error) {
	return changeset.KeepBack(w, store, r)
}

// Back works out the undo of some paths. Data stays, and so do the lines that others added to a text.
func Back(h *host.Host, blobs host.Blobs, paths []Path) (*Return, error) {
	w := port.NewWorld(h, blobs)
	defer w.Close()
	return changeset.Plan(w, paths, changeset.Rules{})
}

// Undo works out the undo of some paths and carries it out, wherever Put got to.
func Undo(ctx context.Context, h *host.Host, blobs host.Blobs, keep swap.Keeper, around func(string, host.Node) host.Node, paths []Path) error {
	w := port.NewWorld(h, blobs)
	defer w.Close()
	return changeset.Undo(ctx, w, keep, paths, changeset.Rules{Around: around})
}

// IsThere reports whether a path exists, whatever its type.
func IsThere(h *host.Host, dirs *host.Dirs, at string) (bool, error) {
	return changeset.IsThere(h, dirs, at)
}

// Refresh makes the cache of libraries anew.
func Refresh(ctx context.Context, h *host.Host, timeout time.Duration) error {
	return changeset.Refresh(ctx, h, timeout)
}
