package apply

import (
	"context"
	"errors"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers/checks"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// The journal must not record work as done or undone before that work is on disk (ADR 0041). Reconcilers need no code
// for this: the host is marked as unsynced whenever one writes, and journalWriter.commit syncs it first.

// A journalWriter writes to the journal. It queues the writes that can wait, so that they share the next transaction.
type journalWriter struct {
	journal *state.Journal
	host    *host.Host
	queue   []func(*state.Tx) error
}

// enqueue defers a write until the next commit.
func (w *journalWriter) enqueue(write func(*state.Tx) error) { w.queue = append(w.queue, write) }

// commitWithoutSync runs the queued writes and fn in one transaction. It must not be used to record a change to the
// host as finished.
func (w *journalWriter) commitWithoutSync(fn func(*state.Tx) error) error {
	err := w.journal.Do(func(tx *state.Tx) error {
		for _, write := range append(slices.Clip(w.queue), fn) {
			if err := write(tx); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		w.queue = nil
	}
	return err
}

// enqueueFirst puts a write at the front of the queue.
func (w *journalWriter) enqueueFirst(write func(*state.Tx) error) {
	w.queue = slices.Insert(w.queue, 0, write)
}

// commit syncs the host, then commits the queued writes and fn in one transaction.
func (w *journalWriter) commit(fn func(*state.Tx) error) error {
	if err := w.host.Sync(); err != nil {
		return err
	}
	return w.commitWithoutSync(fn)
}

// noExtraWrite is the argument to journalWriter.commit that commits only the queued writes.
func noExtraWrite(*state.Tx) error { return nil }

// syncLeaf syncs the work of a leaf ahead of its commit, so that an error fails the leaf and not the run.
func (x *executor) syncLeaf(leaf string) error {
	defer x.events.beginActivity(Activity{Leaf: leaf, What: "writing to the disk"})()
	return x.world.Host.Sync()
}

// beginHostWrite discards the cached check results, and calls markUnsynced.
func (x *executor) beginHostWrite() (end func()) {
	x.guard.cached = checkResults{}
	return markUnsynced(x.world.Host)
}

// applyTurns has the reconciler apply a batch and verify the result. Only the reconciler of paths syncs its own
// changes, so that writing one file does not wait for every disk.
func (x *executor) applyTurns(ctx context.Context, b *batch) (failed int, err error) {
	x.guard.cached = checkResults{}
	if b.turns[0].Sort != port.PathSort {
		defer x.beginHostWrite()()
	}
	failed, err = b.reconciler.Enact(ctx, x.world, x.store, b.turns)
	if own, ok := b.reconciler.(port.Verifier); ok && err == nil {
		return own.Verify(ctx, x.world, b.turns)
	}
	return failed, err
}

// markUnsynced marks the host as unsynced now, and again when end is called: a sync in between covers only part of the
// work.
func markUnsynced(h *host.Host) (end func()) {
	h.MarkUnsynced()
	return h.MarkUnsynced
}

// A runRecord is the journal's record of the current run. It is written with the first intent or trigger, so a run that
// fails before either leaves no trace.
type runRecord struct {
	state.Run
	host            *host.Host
	now             func() time.Time
	pendingRollback *plan.Pending   // the rollback of --confirm-within, or nil
	baseline        *baseline       // the host's health before the run, or nil
	bindTo          *scrolls.Scroll // the scroll to whose directory a new lineage is bound, or nil
	hasBegun        bool            // the record is in the journal
}

// begin journals the start of the run.
func (r *runRecord) begin(tx *state.Tx) error {
	r.ID = 0 // an earlier transaction may have set it, and then failed
	if err := tx.Begin(&r.Run); err != nil {
		return err
	}
	err := errors.Join(r.journalPending(tx), r.baseline.store(tx, r.ID))
	if err != nil || r.bindTo == nil {
		return err
	}
	return tx.BindLineage(r.Lineage, r.bindTo.Dir)
}

// journalPending journals that the run awaits confirmation, and restarts the deadline. At the end of a run that left no
// change applied, it clears that state instead.
func (r *runRecord) journalPending(tx *state.Tx) error {
	if r.pendingRollback == nil {
		return nil
	}
	if r.hasBegun {
		isApplied, err := tx.Standing(r.ID)
		if err != nil {
			return err
		}
		if !isApplied {
			return tx.SetPending(nil)
		}
	}
	r.pendingRollback.Boot, r.pendingRollback.Due = r.host.BootID(), checks.Uptime(r.host)+r.pendingRollback.Within
	r.pendingRollback.Until = r.now().Add(r.pendingRollback.Within)
	return setPending(tx, r.ID, r.pendingRollback)
}
