package apply

import "golem/state"

// journalMovedDirs records the moves of an approved plan, before its first step. They stand whatever becomes of the run.
func (e *engine) journalMovedDirs() error {
	if len(e.plan.MovedDirs) == 0 {
		return nil
	}
	return e.Journal.Do(func(tx *state.Tx) error {
		for _, dir := range e.plan.MovedDirs {
			if err := tx.Follow(dir); err != nil {
				return err
			}
		}
		return nil
	})
}
