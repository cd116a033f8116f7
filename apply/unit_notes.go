package apply

import (
	"golem/reconcilers/host"
	"golem/reconcilers/port/due"
	"golem/state"
)

// unitNotes keeps the journal up to date with the notes of a queue, which say that a unit ran before an action (docs/design/services.md).
type unitNotes struct {
	queue   *due.Queue
	journal *state.Journal
	host    *host.Host
	stored  string // the value of state.UnitsRanRow
}

// openUnitNotes adds the journal's notes to a queue.
func openUnitNotes(q *due.Queue, j *state.Journal, h *host.Host, stored string) (*unitNotes, error) {
	return &unitNotes{q, j, h, stored}, q.DecodeNotes(stored, h.BootID)
}

// journalNote journals a unit's note at once. It bypasses the writer, whose queue may need a sync first.
func (n *unitNotes) journalNote(u *due.Unit, run int64) error {
	u.Note().Run = run
	if !n.hasChanged() {
		return nil
	}
	if err := n.journal.Do(n.store); err != nil {
		return err
	}
	n.stored = n.queue.EncodeNotes(n.host.BootID)
	return nil
}

// takeWrite returns the write for the notes that were closed or dropped.
func (n *unitNotes) takeWrite() func(*state.Tx) error {
	if !n.hasChanged() {
		return noExtraWrite
	}
	n.stored = n.queue.EncodeNotes(n.host.BootID)
	return n.store
}

func (n *unitNotes) hasChanged() bool { return n.queue.EncodeNotes(n.host.BootID) != n.stored }

func (n *unitNotes) store(tx *state.Tx) error {
	return state.UnitsRanRow.SetText(tx, n.queue.EncodeNotes(n.host.BootID))
}
