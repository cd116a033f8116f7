package state

import (
	"encoding/json"
	"fmt"
)

// The meta table holds the named values that have no table of their own. A new table or column would need a new
// schema, which would lock out the older golem that a host's timer may run.
// This file declares every row, except "drained" of package status, "build" of secrets and "restored_times" of apply. The names are stored,
// and must never change.

// A Row identifies one value in the meta table.
type Row struct{ name string }

// These rows exist once in a journal.
var (
	IDRow        = Row{"id"}         // the journal's random id
	MachineRow   = Row{"machine"}    // the machine id that the journal is bound to
	RootRow      = Row{"root"}       // the root directory that the journal is bound to
	PlanKeyRow   = Row{"plan_key"}   // the key that encrypts the body of a saved plan
	SecretKeyRow = Row{"secret_key"} // the key that generated secrets are derived from
	SecretsRow   = Row{"secrets"}    // the generated secrets that runs have applied, without their values
	PrunedAtRow  = Row{"retained"}   // when old history was last pruned automatically
	BaselineRow  = Row{"baseline"}   // the host's health before the newest run that checked it
	TriggersRow  = Row{"triggers"}   // the triggers of the newest run that had any
	RebootsRow   = Row{"reboots"}    // the newest reboots and their results

	NotInEffectRow  = Row{"not_in_effect"} // the changed files that running services have not loaded
	UndoneErrorsRow = Row{"undone_errors"} // hashes of the errors that services logged about changes which were undone
	UnitsRanRow     = Row{"units_ran"}     // the units that ran before an action, and have not stayed up since
)

// These rows have the hand-overs between scrolls: those that a revision has recorded, and the others.
var handOversRow, openHandOversRow = Row{"hand_overs"}, Row{"open_hand_overs"}

// AliasRow holds the inventory's name for the host with the given hostname.
func AliasRow(hostname string) Row { return Row{"alias:" + hostname} }

// A LineageRow is a row that exists once for each lineage. RenameLineage renames all of them.
type LineageRow int

const (
	ChecksRow   LineageRow = iota // the checks of the last apply
	EntryRow                      // the host's name in the inventory at the last apply
	FailuresRow                   // the failed attempts that unattended runs must not repeat
	claimsRow                     // the Claims of the applied leaves
	BreaksRow                     // the checks that its runs have broken; empty for none
	ListingRow                    // the scrolls.Listing of the last apply
)

// ChecksMeta and EntryMeta are the name prefixes of ChecksRow and EntryRow.
const (
	ChecksMeta = "checks:"
	EntryMeta  = "entry:"
)

var lineageRowPrefixes = [...]string{ChecksRow: ChecksMeta, EntryRow: EntryMeta, FailuresRow: "bars:", claimsRow: "claims:", BreaksRow: "breaks:", ListingRow: "listing:"}

// Of returns the row of one lineage.
func (r LineageRow) Of(lineage string) Row { return Row{lineageRowPrefixes[r] + lineage} }

// Only this package reads the following rows. Each comment gives the suffix of the row's name, then the value.
const (
	prunedRowPrefix  = "pruned:"           // run id: the number of the run's pruned revision
	originRowPrefix  = "origin:"           // run id: the run's storedOrigin
	undoneRowPrefix  = "undone:"           // run id: the ids of its steps that another scroll's run has undone
	outputRowPrefix  = "output:"           // run id, a colon and a serial number: an Output
	undoRowPrefix    = "undo:"             // step id: the progress of an unfinished undo
	orderRowPrefix   = "order:"            // lineage id: the order of the keys in the scroll that was applied last
	logRowPrefix     = "log:"              // log name: the log's logSum
	stuckRowPrefix   = "stuck:"            // sort and resource of a by-product: the lineage that failed to remove it
	movedDirsRowName = "moved directories" // no suffix: the directories that were moved and replaced by a link
)

// metaReader is a Journal or a Reader.
type metaReader interface {
	Meta(name string) (string, error)
}

// Text returns the row's value, or "" if the row does not exist.
func (r Row) Text(journal metaReader) (string, error) { return journal.Meta(r.name) }

// SetText stores the row's value.
func (r Row) SetText(tx *Tx, text string) error { return tx.c.setMeta(r.name, text) }

// Load decodes the row's JSON into value. A missing row leaves value unchanged.
func (r Row) Load(journal metaReader, value any) error {
	text, err := r.Text(journal)
	if err == nil && text != "" {
		err = json.Unmarshal([]byte(text), value)
	}
	return wrap(err, "read the journal's %s", r.name)
}

// Store saves value in the row as JSON.
func (r Row) Store(tx *Tx, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("journal %s: %w", r.name, err)
	}
	return r.SetText(tx, string(text))
}

// Meta returns a value of the meta table by its stored name, or "" if there is none. Prefer Row.Text.
func (s *store) Meta(name string) (string, error) {
	return read(s, func(c *conn) (string, error) { return c.meta(name) })
}

// SetMeta stores a value in the meta table by its stored name. Prefer Row.SetText.
func (tx *Tx) SetMeta(name, value string) error { return tx.c.setMeta(name, value) }

// renameLineageRows moves a lineage's rows to its new name. It first deletes stale rows under the new name, which a
// rename by an older golem may have left.
func (tx *Tx) renameLineageRows(old, name string) error {
	for _, prefix := range lineageRowPrefixes {
		if _, err := tx.c.exec("DELETE FROM meta WHERE name = ?", prefix+name); err != nil {
			return err
		}
		if _, err := tx.c.exec("UPDATE meta SET name = ? WHERE name = ?", prefix+name, prefix+old); err != nil {
			return err
		}
	}
	_, err := tx.c.exec("UPDATE meta SET value = ? WHERE value = ? AND name GLOB '"+stuckRowPrefix+"*'", name, old)
	return err
}
