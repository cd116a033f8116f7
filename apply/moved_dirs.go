package apply

import "golem/state"

// journalMovedDirs records the directories that somebody moved and replaced by a link (ADR 0102). These records remain
// even if the run fails.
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
