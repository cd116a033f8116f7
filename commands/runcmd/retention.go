package runcmd

import (
	"errors"
	"fmt"
	"time"

	"golem/apply"
	"golem/apply/admin"
	"golem/commands/command"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/data/history"
	"golem/scrolls"
	"golem/state"
)

const pruneInterval = 24 * time.Hour

// applyRetention prunes the history as the retention block in the host's golem.hcl asks. Errors are printed, not fatal.
func applyRetention(env *command.Env, journal *state.Journal) {
	settings, err := env.HostSettings()
	if err == nil && settings.Retention != nil {
		if _, err = history.KeepRevisions(journal, checkpoint.StoreOn(env.Host)); err == nil {
			err = PruneIfDue(journal, *settings.Retention, command.Now())
		}
	}
	if err != nil {
		env.UI.PrintError(fmt.Errorf("drop old history: %w", err))
	}
}

// PruneIfDue prunes old history at most once a day, and not while a run is unfinished. Automatic pruning starts by
// itself only for a new journal, meaning one with exactly one revision. An older journal keeps its history until the
// user has run golem state prune once.
func PruneIfDue(journal *state.Journal, r scrolls.Retention, now time.Time) error {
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
	_, err = admin.Prune(journal, now.Add(-r.Keep), r.Revisions)
	return errors.Join(err, MarkPruned(journal, now))
}

// MarkPruned records when the history was pruned. The first call also enables automatic pruning for the journal.
func MarkPruned(journal *state.Journal, at time.Time) error {
	return journal.Do(func(tx *state.Tx) error { return state.PrunedAtRow.SetText(tx, at.UTC().Format(time.RFC3339)) })
}
