package state

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"strings"
)

// originColumn is an SQL expression for a run's storedOrigin. The query must alias the runs table as r.
const originColumn = `coalesce((SELECT value FROM meta WHERE name = '` + originRowPrefix + `' || r.id), '')`

// A Checkout identifies a scroll's git repository, commit and directory. It is empty outside a repository.
type Checkout struct {
	Commit string `json:"commit,omitempty"` // with "-dirty" if files differ from it
	Path   string `json:"path,omitempty"`   // the scroll's directory within the repository
	// Root is the repository's first commit, unknown in a shallow clone. Remote is a hash of the origin remote's URL.
	Root   string `json:"root,omitempty"`
	Remote string `json:"remote,omitempty"`
	// Partial is set if --target or --exclude limited the run, so that the host may not match Commit.
	Partial bool `json:"partial,omitempty"`
}

// Head returns Commit without "-dirty".
func (c Checkout) Head() string { return strings.TrimSuffix(c.Commit, "-dirty") }

// A storedOrigin is a run's Origin and git checkout, as the meta table stores them in JSON.
type storedOrigin struct {
	Origin
	Checkout Checkout `json:"checkout,omitzero"`
}

// storeOrigin stores a run's Origin and Checkout under run.ID. A rollback gets the Checkout of its target revision.
func (tx *Tx) storeOrigin(run *Run) error {
	if run.GoesBack() {
		target, err := lastApplied(tx.c, run.Lineage, run.Target)
		if err != nil {
			return err
		}
		isPartial := run.Checkout.Partial
		run.Checkout = cmp.Or(target, &Revision{}).Run.Checkout
		run.Checkout.Partial = isPartial
	}
	stored := storedOrigin{run.Origin, run.Checkout}
	if stored == (storedOrigin{}) {
		return nil
	}
	text, err := json.Marshal(stored)
	if err != nil {
		return err
	}
	return tx.SetMeta(fmt.Sprint(originRowPrefix, run.ID), string(text))
}

// An originField scans originColumn.
type originField struct{ *Run }

// Scan implements sql.Scanner.
func (f originField) Scan(value any) error {
	text, _ := value.(string)
	if text == "" {
		return nil
	}
	var stored storedOrigin
	err := json.Unmarshal([]byte(text), &stored)
	f.Origin, f.Checkout = stored.Origin, stored.Checkout
	f.Checkout.Commit = cmp.Or(f.Checkout.Commit, f.Origin.Commit) // an older golem wrote only the Origin
	return err
}

// LastApplied returns the newest revision that applied, destroyed or rolled back a scroll, without its Declared field;
// nil if there is none. It skips failed runs that left no change, and commands that only edit the journal.
func (s *store) LastApplied(lineage string) (*Revision, error) {
	return read(s, func(c *conn) (*Revision, error) { return lastApplied(c, lineage, math.MaxInt32) })
}

func lastApplied(c *conn, lineage string, upTo int) (rev *Revision, err error) {
	err = c.query(func(scan scanner) (err error) {
		rev, err = scanRevision(c, scan)
		return err
	}, revisionQuery+` WHERE rl.name = ? AND v.number <= ? AND r.command IN ('apply', 'try', 'destroy', 'rollback', 'return')
		AND (v.outcome = 'settled' OR EXISTS (SELECT 1 FROM json_each(CAST(v.counts AS TEXT)) n WHERE n.key <> 'noop' AND n.value > 0))
		ORDER BY v.number DESC LIMIT 1`, lineage, upTo)
	return rev, err
}
