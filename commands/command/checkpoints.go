package command

import (
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/data/history"
	"golem/state"
)

// HasCheckpointOnFullDisk reports whether golem may have to delete an extra checkpoint for lack of room. It takes no lock.
func (env *Env) HasCheckpointOnFullDisk() bool {
	if all, err := checkpoint.StoreOn(env.Host).List(); err != nil || len(all) == 0 {
		return false // a user who cannot read the checkpoints cannot delete them
	}
	c, err := QueryJournal(env, func(journal *state.Reader) (*checkpoint.Checkpoint, error) {
		r, err := history.ReadRetention(journal, checkpoint.StoreOn(env.Host))
		if err != nil {
			return nil, err
		}
		return r.OldestOnFullDisk()
	})
	return c != nil || err != nil // the deletion reports the error
}
