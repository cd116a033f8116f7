package admin

import (
	"fmt"
	"time"

	"golem/apply"
	"golem/internal/phrases"
	"golem/plan"
	"golem/state"
)

// Pruned describes the data that was deleted from a journal.
type Pruned struct{ *state.Pruned }

// Prune deletes history older than the given time. It keeps the data needed for any undo, and for a rollback to the
// state at that time or later. The argument newest is how many recent revisions of each scroll to keep regardless.
func Prune(j *state.Journal, before time.Time, newest int) (*Pruned, error) {
	return pruneIfIdle(j, "prune the journal", func() (*state.Pruned, error) { return j.Prune(before, newest) })
}

// DeleteBackups deletes backups permanently.
func DeleteBackups(j *state.Journal, ids []int64) (*Pruned, error) {
	return pruneIfIdle(j, "delete backups", func() (*state.Pruned, error) { return j.DropKept(ids) })
}

// pruneIfIdle calls drop, unless a run awaits recovery, confirmation or the checks after a reboot.
func pruneIfIdle(j *state.Journal, action string, drop func() (*state.Pruned, error)) (*Pruned, error) {
	snap, err := j.Snapshot()
	if err == nil {
		settled := *snap
		settled.Owed = nil // failed undos are no obstacle, because pruning keeps their steps
		err = checkNoUnfinishedRun(action, &settled)
	}
	if err != nil {
		return nil, err
	}
	if awaits, err := apply.AwaitsReboot(j); err != nil {
		return nil, err
	} else if awaits {
		return nil, phrases.WithHint(action+": the checks after a reboot may still roll back the last run", "try again when golem history shows their result")
	}
	if err := j.ClearLogs(0); err != nil { // clear the logs first, because drop() may delete their steps
		return nil, err
	}
	p, err := drop()
	if err != nil {
		return nil, err
	}
	return &Pruned{p}, nil
}

// Sentence describes the result for users.
func (p *Pruned) Sentence() string {
	owed := ""
	if p.Owed > 0 {
		owed = fmt.Sprintf(" Kept, because an undo still needs them: %s.", plan.Count(p.Owed, "step", "steps"))
	}
	if p.Revisions+p.Steps+p.Blobs == 0 && p.Before == p.After {
		return "Nothing to drop: all of the history is younger, or needed." + owed
	}
	return fmt.Sprintf("Dropped: %s, %s, %s. The journal has %d bytes, of %d before.", plan.Count(p.Revisions, "revision", "revisions"),
		plan.Count(p.Steps, "step", "steps"), plan.Count(p.Blobs, "file's bytes", "files' bytes"), p.After, p.Before) + owed
}
