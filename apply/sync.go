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

// The journal must not record work as done, or as undone, before the host has it on disk. Kinds need no code for that: the
// engine marks the host as unsynced whenever it calls on one to write, and syncs before it commits the result.

// A journalWriter writes to the journal. It queues the writes that can wait, so that they share the next transaction.
type journalWriter struct {
	journal *state.Journal
	host    *host.Host
	queue   []func(*state.Tx) error
}

// enqueue leaves a write to the next commit.
func (w *journalWriter) enqueue(write func(*state.Tx) error) { w.queue = append(w.queue, write) }

// commitQueued runs the queued writes and fn in one transaction. Only intents may skip the sync of do.
func (w *journalWriter) commitQueued(fn func(*state.Tx) error) error {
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

// do syncs the host, then commits the queued writes and fn in one transaction.
func (w *journalWriter) do(fn func(*state.Tx) error) error {
	if err := w.host.Sync(); err != nil {
		return err
	}
	return w.commitQueued(fn)
}

// onlyQueued is the argument of do for a commit of the queued writes alone.
func onlyQueued(*state.Tx) error { return nil }

// syncLeaf syncs the work of a leaf ahead of its commit, so that an error fails the leaf and not the run.
func (x *executor) syncLeaf(leaf string) error {
	defer x.events.begin(Activity{Leaf: leaf, What: "writing to the disk"})()
	return x.w.Host.Sync()
}

// writing marks the host as unsynced, now and again at end: a sync in between covers only a part of the work.
func (x *executor) writing() (end func()) {
	x.guard.answers = answers{}
	return markUnsynced(x.w.Host)
}

// enactTurns enacts a batch, and reads the result back. Only paths are trusted to sync their own changes, so that one file does
// not wait for every disk.
func (x *executor) enactTurns(ctx context.Context, b *batch) (failed int, err error) {
	x.guard.answers = answers{}
	if b.turns[0].Sort != port.PathSort {
		defer x.writing()()
	}
	failed, err = b.rec.Enact(ctx, x.w, x.store, b.turns)
	if own, ok := b.rec.(port.Verifier); ok && err == nil {
		return own.Verify(ctx, x.w, b.turns)
	}
	return failed, err
}

// markUnsynced marks the host as unsynced now, and again when end is called: a sync in between covers only part of the work.
func markUnsynced(h *host.Host) (end func()) {
	h.MarkUnsynced()
	return h.MarkUnsynced
}

// A runRecord is the journal's record of the current run. It is written with the first intent or trigger, so a run that
// fails before either leaves no trace.
type runRecord struct {
	state.Run
	host     *host.Host
	now      func() time.Time
	armed    *plan.Pending   // the rollback of --confirm-within, or nil
	baseline *baseline       // the host's health before the run, or nil
	bindTo   *scrolls.Scroll // the scroll to whose directory a new lineage is bound, or nil
	begun    bool            // the record is in the journal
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

// journalPending journals that the run waits to be confirmed, from now on. At the run's end it no longer does
// if nothing that it did stands.
func (r *runRecord) journalPending(tx *state.Tx) error {
	if r.armed == nil {
		return nil
	}
	if r.begun {
		stands, err := tx.Standing(r.ID)
		if err != nil {
			return err
		}
		if !stands {
			return tx.SetPending(nil)
		}
	}
	r.armed.Boot, r.armed.Due = r.host.BootID(), checks.Uptime(r.host)+r.armed.Within
	r.armed.Until = r.now().Add(r.armed.Within)
	return setPending(tx, r.ID, r.armed)
}
