package resticcmd

import (
	"errors"
	"fmt"

	"golem/commands/command"
	"golem/plan"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/data/history"
	"golem/state"
)

// withRoom runs a backup or a restore, after deleting extra checkpoints from full disks. If the work is refused for lack of
// room, it deletes more of them, and runs it again.
func withRoom(env *command.Env, work func() error) error {
	if env.HasCheckpointOnFullDisk() {
		deleteCheckpoints(env, (*history.Retention).TrimFullDisks)
	}
	for {
		failure, hasMadeRoom := work(), false
		if history.LacksRoom(failure) {
			deleteCheckpoints(env, func(r *history.Retention) (err error) {
				hasMadeRoom, err = r.MakeRoomAfter(failure)
				return err
			})
		}
		if !hasMadeRoom {
			return failure
		}
	}
}

// deleteCheckpoints calls remove under the journal's lock, and names each deletion. If a run has the lock, it leaves the
// checkpoints to that run.
func deleteCheckpoints(env *command.Env, remove func(*history.Retention) error) {
	if all, err := checkpoint.StoreOn(env.Host).List(); err == nil && len(all) == 0 {
		return // a rebuilt host must not get a journal here
	}
	journal, err := state.Open(env.JournalPath, env.JournalOptions())
	if errors.As(err, new(*state.LockedError)) {
		return
	}
	if err == nil {
		var r *history.Retention
		if r, err = history.ReadRetention(journal, checkpoint.StoreOn(env.Host)); err == nil {
			err = remove(r)
		}
		for _, sentence := range r.Deletions {
			env.UI.Warn("golem: ", plan.Printable(sentence))
		}
		err = errors.Join(err, journal.Close())
	}
	if err != nil {
		env.UI.PrintError(fmt.Errorf("delete old checkpoints: %w", err))
	}
}
