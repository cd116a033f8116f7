package command

import (
	"context"
	"fmt"

	"golem/apply"
	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// runQueuedActions hands systemd the stops and restarts that would have killed golem. It is the last step of each command
// that has locked the journal, however that command has ended.
func (env *Env) runQueuedActions() error {
	if !env.hasLockedJournal {
		return nil
	}
	done, err := systemd.RunQueued(context.Background(), env.Host) // an interrupt must not lose them
	for _, a := range done {
		if !env.UI.Quiet {
			env.UI.Warn("note: ", fmt.Sprintf("systemd will %s %s in %s. Nobody watches that.", a.Verb, a.Unit, port.QueueDelay))
		}
	}
	if err != nil {
		return &apply.TouchedError{Err: phrases.WrapWithHint(err, "do that yourself with systemctl, or let the next run try again")}
	}
	return nil
}
