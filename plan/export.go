package plan

import (
	"maps"
	"slices"

	"golem/state"
)

// An Export is a journal as JSON for other programs, without secrets and without the bytes of files.
// docs/export.schema.json describes it.
type Export struct {
	FormatVersion string         `json:"format_version"`
	Journal       string         `json:"journal"` // the journal's ID
	Machine       string         `json:"machine"`
	Root          string         `json:"root"`
	Schema        int            `json:"schema"`
	Lineages      []LineageRow   `json:"lineages"`
	Keys          []*KeyDoc      `json:"keys"`
	Unknown       []string       `json:"unknown"` // keys of kinds that this golem does not know
	ByProducts    []string       `json:"by_products"`
	Due           []DueRow       `json:"due"`
	Pending       *PendingJSON   `json:"pending"` // null unless a run awaits golem confirm
	Unsettled     bool           `json:"unsettled"`
	Revisions     []*RevisionDoc `json:"revisions"`
	Kept          []KeptRow      `json:"kept"`
}

// A LineageRow describes one lineage in an Export.
type LineageRow struct {
	Name     string `json:"name"`
	Dir      string `json:"dir"` // the scroll's directory; "" if the lineage was named explicitly
	Revision int    `json:"revision"`
}

// A DueRow is a trigger or a check that must still run.
type DueRow struct {
	Lineage string `json:"lineage"`
	Leaf    string `json:"leaf"`
	Name    string `json:"name"`
}

// MakeExport builds the Export of a journal.
func MakeExport(r *state.Reader) (*Export, error) {
	snap, err := r.Snapshot()
	if err != nil {
		return nil, err
	}
	e := &Export{
		FormatVersion: FormatVersion, Journal: snap.Journal, Lineages: []LineageRow{}, Keys: []*KeyDoc{}, Unknown: []string{},
		ByProducts: append([]string{}, slices.Sorted(maps.Keys(snap.Ledger))...), Due: []DueRow{}, Revisions: []*RevisionDoc{},
		Unsettled: snap.Unsettled(),
	}
	secrets := secretsIn(snap)
	for i, name := range e.ByProducts {
		e.ByProducts[i] = validUTF8(secrets.Redact(name))
	}
	for _, key := range snap.Unknown {
		e.Unknown = append(e.Unknown, string(key))
	}
	for _, name := range slices.Sorted(maps.Keys(snap.Lineages)) {
		l := snap.Lineages[name]
		e.Lineages = append(e.Lineages, LineageRow{l.Name, validUTF8(l.Dir), l.Revision})
	}
	for _, d := range snap.Due {
		e.Due = append(e.Due, DueRow{d.Lineage, d.Leaf, d.Name})
	}
	if err := e.readDetails(r, snap); err != nil {
		return nil, err
	}
	for _, a := range snap.Applied {
		e.Keys = append(e.Keys, newKeyDoc(snap, a, secrets))
	}
	return e, nil
}

// readDetails fills in the unconfirmed run, and the fields that need further queries of the journal.
func (e *Export) readDetails(r *state.Reader, snap *state.Snapshot) error {
	pending, err := ReadPending(snap.Pending)
	if err != nil {
		return err
	}
	e.Pending = pending.JSON()
	for row, to := range map[state.Row]*string{state.MachineRow: &e.Machine, state.RootRow: &e.Root} {
		if *to, err = row.Text(r); err != nil {
			return err
		}
	}
	if e.Schema, err = r.Schema(); err != nil {
		return err
	}
	kept, err := r.KeptList()
	if err != nil {
		return err
	}
	e.Kept = KeptRows(kept)
	all, err := r.Revisions("")
	if err != nil {
		return err
	}
	last := map[string]*state.Revision{}
	for _, row := range all {
		rev, err := r.Revision(row.Lineage, row.Number)
		if err != nil {
			return err
		}
		steps, err := r.StepsOf(rev.Run.ID)
		if err != nil {
			return err
		}
		e.Revisions = append(e.Revisions, ShowRevision(rev, steps, last[rev.Lineage]))
		last[rev.Lineage] = rev
	}
	return nil
}
