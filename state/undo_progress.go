package state

import "fmt"

// NoteUndo saves the progress of a step's undo, for recovery after a crash. An empty string deletes the progress.
func (tx *Tx) NoteUndo(step int64, note string) error {
	if note != "" {
		return tx.SetMeta(fmt.Sprint(undoRowPrefix, step), note)
	}
	_, err := tx.c.exec("DELETE FROM meta WHERE name = ?", fmt.Sprint(undoRowPrefix, step))
	return wrap(err, "forget the undo of step %d", step)
}

// UndoNote returns the text that NoteUndo saved for a step, or "".
func (s *store) UndoNote(step int64) (string, error) { return s.Meta(fmt.Sprint(undoRowPrefix, step)) }
