package runcmd

import (
	"errors"
	"fmt"
	"time"

	"golem/apply"
	"golem/commands/internal/command"
	"golem/scrolls"
	"golem/state"
)

// pruneInterval is how often old history is looked for.
const pruneInterval = 24 * time.Hour

// applyRetention drops the history that the host's retention block no longer keeps.
func applyRetention(env *command.Env, journal *state.Journal) {
	settings, err := env.HostSettings()
	if err == nil && settings.Retention != nil {
		err = pruneIfDue(journal, *settings.Retention, command.Now())
	}
	if err != nil {
		env.UI.PrintError(fmt.Errorf("drop old history: %w", err))
	}
}

// pruneIfDue drops old history, at most once a day. A journal with its first revision is a new one.
func pruneIfDue(journal *state.Journal, r scrolls.Retention, now time.Time) error {
	last, err := state.PrunedAtRow.Text(journal)
	if err != nil {
		return err
	}
	snap, err := journal.Snapshot()
	if err != nil || snap.Unsettled() || snap.Pending != nil {
		return err
	}
	if awaits, err := apply.AwaitsReboot(journal); err != nil || awaits {
		return err
	}
	if last == "" {
		revisions := 0
		for _, l := range snap.Lineages {
			revisions += l.Revision
		}
		if revisions != 1 {
			return nil
		}
		return MarkPruned(journal, now)
	}
	if at, err := time.Parse(time.RFC3339, last); err == nil && now.Sub(at) < pruneInterval && !at.After(now) {
		return nil
	}
	_, err = apply.Prune(journal, now.Add(-r.Keep), r.Revisions)
	return errors.Join(err, MarkPruned(journal, now))
}

func MarkPruned(journal *state.Journal, at time.Time) error {
	return journal.Do(func(tx *state.Tx) error { return state.PrunedAtRow.SetText(tx, at.UTC().Format(time.RFC3339)) })
}
