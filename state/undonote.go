package state

import "fmt"

// NoteUndo records what is to be known of a step's undo until the undo is journaled, if golem dies before that.
// An empty note removes it.
func (tx *Tx) NoteUndo(step int64, note string) error {
	if note != "" {
		return tx.SetMeta(fmt.Sprint(undoMeta, step), note)
	}
	_, err := tx.c.change("DELETE FROM meta WHERE name = ?", fmt.Sprint(undoMeta, step))
	return wrap(err, "forget the undo of step %d", step)
}

// UndoNote returns what NoteUndo recorded of a step; "" for nothing.
func (s *store) UndoNote(step int64) (string, error) { return s.Meta(fmt.Sprint(undoMeta, step)) }
