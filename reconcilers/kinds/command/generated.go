package command

import (
	"context"

	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/state"
)

// GeneratedReconciler regenerates outdated files, like the initramfs, by running the tools that write them.
var GeneratedReconciler = generatedReconciler{single.New[generatedFile](&port.Kind{Sort: changeset.GeneratedSort}, generators{})}

// A generatedFile is the state of a file that a tool writes.
type generatedFile struct {
	Stale bool `json:"stale"`
}

type generatedReconciler struct {
	single.Reconciler[generatedFile]
}

// Sweep plans to regenerate each outdated file, like the initramfs, at the end of a run. If that failed in an earlier run, it
// is retried only when the same scroll is applied.
func (r generatedReconciler) Sweep(_ context.Context, w *port.World) (turns []*port.Turn, _ error) {
	for key, entry := range w.Ledger {
		if entry != nil && entry.Sort == changeset.GeneratedSort && w.LeftTo[key] == "" {
			turns = append(turns, r.SweepTurn(w, entry.Resource, generatedFile{Stale: true}, generatedFile{}, ""))
		}
	}
	return turns, nil
}

// TellByProduct is a part of the port.ResourceType. It returns the plan's entry for regenerating a file.
func (generatedReconciler) TellByProduct(t *port.Turn) *port.ByProduct {
	return &port.ByProduct{Title: "Generated files", Name: t.Resource, Op: state.Replace, Why: "its tool runs last, when all other files are back"}
}

// generators implements single.Resource for files that a tool regenerates, like the initramfs.
type generators struct {
	single.ByProduct[generatedFile]
}

// Enact runs the tool that regenerates the file. It needs no undo, because reverting the change that outdated the file
// runs the tool again.
func (generators) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[generatedFile]) error {
	if c.Undo {
		return nil
	}
	return changeset.RegenerateUnwatched(ctx, w, port.KeeperFor(store, c.Step), []string{c.Resource})
}
