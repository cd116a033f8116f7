package apply

import (
	"context"

	"golem/reconcilers/port"
	"golem/state"
)

// The journal must not record work as done, or as undone, before the host has it on disk. Kinds need no code for that: the
// engine marks the host as unsynced whenever it calls on one to write, and syncs before it commits the result.

// do syncs the host, then commits the queued writes and fn in one transaction.
func (e *engine) do(fn func(*state.Tx) error) error {
	if err := e.Host.Sync(); err != nil {
		return err
	}
	return e.commitQueued(fn)
}

// onlyQueued is the argument of do for a commit of the queued writes alone.
func onlyQueued(*state.Tx) error { return nil }

// syncLeaf syncs the work of a leaf ahead of its commit, so that an error fails the leaf and not the run.
func (e *engine) syncLeaf(leaf string) error {
	defer e.progress.begin(Activity{Leaf: leaf, What: "writing to the disk"})()
	return e.Host.Sync()
}

// writing marks the host as unsynced, now and again at end: a sync in between covers only a part of the work.
func (e *engine) writing() (end func()) {
	e.guard.answers = answers{}
	e.Host.MarkUnsynced()
	return e.Host.MarkUnsynced
}

// enactTurns enacts a batch, and reads the result back. Only paths are trusted to sync their own changes, so that one file does
// not wait for every disk.
func (e *engine) enactTurns(ctx context.Context, b *batch) (failed int, err error) {
	e.guard.answers = answers{}
	if b.turns[0].Sort != port.PathSort {
		defer e.writing()()
	}
	failed, err = b.rec.Enact(ctx, e.w, e.store, b.turns)
	if own, ok := b.rec.(port.Verifier); ok && err == nil {
		return own.Verify(ctx, e.w, b.turns)
	}
	return failed, err
}
