package apply

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// The journal must not record work as done or undone before that work is on disk (docs/design/journal.md). Reconcilers need no code
// for this: the host is marked as unsynced whenever one writes, and journalWriter.commit syncs it first.

// A journalWriter writes to the journal. It queues the writes that can wait, so that they share the next transaction.
type journalWriter struct {
	journal *state.Journal
	host    *host.Host
	queue   []func(*state.Tx) error
	// beforeCommit has the functions that may queue more writes for each transaction.
	beforeCommit []func()
}

// enqueue defers a write until the next commit.
func (w *journalWriter) enqueue(write func(*state.Tx) error) { w.queue = append(w.queue, write) }

// commitWithoutSync runs the queued writes and fn in one transaction. It must not be used to record a change to the
// host as finished.
func (w *journalWriter) commitWithoutSync(fn func(*state.Tx) error) error {
	for _, enqueueMore := range w.beforeCommit {
		enqueueMore()
	}
	err := w.journal.Do(inSequence(append(slices.Clip(w.queue), fn)))
	if err == nil {
		w.queue = nil
	}
	return err
}

// inSequence combines writes into one, which stops at the first error.
func inSequence(writes []func(*state.Tx) error) func(*state.Tx) error {
	return func(tx *state.Tx) error {
		for _, write := range writes {
			if err := write(tx); err != nil {
				return err
			}
		}
		return nil
	}
}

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

// markUnsynced marks the host as having unsynced writes. The returned function marks it again after the writes, because
// a sync in between covers only some of them.
func markUnsynced(h *host.Host) (end func()) {
	h.MarkUnsynced()
	return h.MarkUnsynced
}

// A runRecord is the journal's record of the current run. It is written just before the first step, trigger or due
// check, so a run that fails earlier leaves no trace.
type runRecord struct {
	state.Run
	host            *host.Host
	now             func() time.Time
	ties            *leafTies
	triggers        triggerLog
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
	err := errors.Join(r.journalPending(tx), r.baseline.store(tx, r.ID), r.storeTriggers(tx))
	if err != nil || r.bindTo == nil {
		return err
	}
	return tx.BindLineage(r.Lineage, r.bindTo.Dir)
}

// journalPending journals that a --confirm-within run awaits confirmation, and restarts its deadline. At the end of a
// run that left no change applied, it clears the pending state instead.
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

// A store adapts the journal to port.Store, in which reconcilers save file contents.
type store struct {
	*state.Journal
	host    *host.Host
	backups *[]state.Kept // Keep appends each backup that it makes
}

// Put implements port.Store.
func (s *store) Put(data []byte) (string, error) { return s.PutBytes(data) }

// PutFile implements port.Store.
func (s *store) PutFile(f *os.File, want string) (string, error) {
	hash, _, err := s.Journal.PutFile(f, want)
	return hash, err
}

// PutStream implements port.Store.
func (s *store) PutStream(src io.Reader) (string, error) {
	hash, _, err := s.Journal.PutStream(src)
	return hash, err
}

// Keep implements port.Store. When it returns, the backup is on disk.
func (s *store) Keep(k state.Kept, open func() (*os.File, error)) error {
	if open != nil {
		f, err := open()
		if err != nil {
			return fmt.Errorf("keep %s: %w", k.Path, err)
		}
		defer f.Close()
		if k.Blob, k.Size, err = s.Journal.PutFile(f, k.Blob); err != nil {
			return fmt.Errorf("keep %s: %w", k.Path, err)
		}
	}
	if err := s.Do(func(tx *state.Tx) error { return tx.Keep(&k) }); err != nil {
		return err
	}
	*s.backups = append(*s.backups, k)
	return nil
}

// NoteUndo implements port.Store. It syncs the host first, because the text may record an undo as finished.
func (s *store) NoteUndo(step int64, note string) error {
	if err := s.host.Sync(); err != nil {
		return err
	}
	return s.Do(func(tx *state.Tx) error { return tx.NoteUndo(step, note) })
}

type metaReader interface {
	Meta(name string) (string, error)
}

// ClearStepLogs deletes the logs of files changed by command glyphs and packages, once no undo can need them. Call it
// after a run or an undo is committed.
func ClearStepLogs(j *state.Journal, h *host.Host) error {
	reboots, err := readRebootLog(j)
	if err != nil {
		return err
	}
	if reboots.mayUndo(h.BootID()) {
		return j.ClearLogs(reboots.unfinished().Run)
	}
	return j.ClearLogs(0)
}

// journalMovedDirs records the directories that somebody moved and replaced by a link. These records remain
// even if the run fails.
func (e *engine) journalMovedDirs() error {
	if len(e.plan.MovedDirs) == 0 {
		return nil
	}
	for _, dir := range e.plan.MovedDirs {
		e.writer.enqueue(func(tx *state.Tx) error { return tx.Follow(dir) })
	}
	return e.writer.commitWithoutSync(noExtraWrite)
}
