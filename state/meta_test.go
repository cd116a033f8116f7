package state

import (
	"errors"
	"path/filepath"
	"testing"
)

func TestARenameMovesEveryRowOfAScroll(t *testing.T) {
	// The prefixes are spelled out, because released journals have them.
	for prefix, row := range map[string]LineageRow{"checks:": ChecksRow, "entry:": EntryRow, "bars:": FailuresRow, "breaks:": BreaksRow} {
		j := open(t, filepath.Join(t.TempDir(), "planroom.db"), Options{})
		do(t, j, func(tx *Tx) error {
			return errors.Join(tx.BindLineage("old", "/srv"), tx.SetMeta(prefix+"old", "own"), tx.SetMeta(prefix+"new", "stale"),
				tx.SetMeta(prefix+"older", "other"), tx.RenameLineage("old", "new"))
		})
		for lineage, want := range map[string]string{"old": "", "new": "own", "older": "other"} {
			if got, err := row.Of(lineage).Text(j); err != nil || got != want {
				t.Errorf("%s%s is %q (%v), want %q", prefix, lineage, got, err, want)
			}
		}
	}
}
