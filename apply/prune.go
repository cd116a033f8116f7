package apply

import (
	"fmt"
	"time"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/state"
)

// A Pruned tells what was dropped of a journal.
type Pruned struct{ *state.Pruned }

// Prune drops the history from before a moment. It keeps what an undo needs, also one that could not be done yet, and a rollback to what was in
// force at that moment or later, or to one of so many newest revisions of each scroll.
func Prune(j *state.Journal, before time.Time, newest int) (*Pruned, error) {
	return pruned(j, "prune the journal", func() (*state.Pruned, error) { return j.Prune(before, newest) })
}

// DeleteBackups deletes backups for good.
func DeleteBackups(j *state.Journal, ids []int64) (*Pruned, error) {
	return pruned(j, "delete backups", func() (*state.Pruned, error) { return j.DropKept(ids) })
}

// pruned drops something of a journal in which no run is unsettled.
func pruned(j *state.Journal, what string, drop func() (*state.Pruned, error)) (*Pruned, error) {
	snap, err := j.Snapshot()
	if err == nil {
		settled := *snap
		settled.Owed = nil // it is kept
		err = checkSettled(what, &settled)
	}
	if err != nil {
		return nil, err
	}
	if awaits, err := AwaitsReboot(j); err != nil {
		return nil, err
	} else if awaits {
		return nil, port.WithHint(what+": the checks after a reboot may still roll back the last run", "try again when golem history shows their result")
	}
	if err := j.ClearLogs(0); err != nil { // while the journal still has their steps
		return nil, err
	}
	p, err := drop()
	if err != nil {
		return nil, err
	}
	return &Pruned{p}, nil
}

// Sentence tells it to a person.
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
