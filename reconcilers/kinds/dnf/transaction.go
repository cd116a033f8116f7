package dnf

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
	"golem/state"
)

// A snapshot is all that golem restores of one name.
type snapshot struct {
	// Packages have a Blob if they are to go, and golem could get their files.
	Packages versions           `json:"packages,omitempty"`
	Files    []replace.PathNode `json:"files,omitempty"`
	// Dirs has the directories that the host had before a first installation, and to which rpm gives the package's owner and mode.
	Dirs []replace.PathNode `json:"dirs,omitempty"`
	// Units is set only for a package that is removed.
	Units []unit `json:"units,omitempty"`
	// OwnUnits has the host's hand-made units whose names an arriving package ships. Its removal would stop and disable them.
	OwnUnits []unit `json:"own_units,omitempty"`
}

// A change is the part of a transaction that concerns one name.
type change struct {
	Name string `json:"name"`
	// From gets its files, units and blobs in Capture.
	From snapshot `json:"from"`
	To   versions `json:"to,omitempty"`

	// contents has the paths of the arriving packages.
	contents []libdnf.File
	// restores is set if To is an earlier state, whose files and units come back, too.
	restores *snapshot
	// again lists the packages that stay, but whose files an interrupted transaction has damaged.
	again       versions
	isDowngrade bool
}

func (c *change) arriving() versions { return c.To.without(c.From.Packages).with(c.again...) }

func (c *change) leaving() versions { return c.From.Packages.without(c.To).with(c.again...) }

// takeContents sets c.contents from the paths of each NEVRA.
func (c *change) takeContents(all map[string][]libdnf.File) {
	for _, p := range c.arriving() {
		c.contents = append(c.contents, all[p.NEVRA()]...)
	}
}

// movesFiles reports whether rpm has work to do, and not only dnf's history.
func (c *change) movesFiles() bool { return len(c.arriving())+len(c.leaving()) > 0 }

func (c *change) result() string { return c.Name + " " + strings.Join(c.To.nevras(), " ") }

// A transaction is one run of dnf. It is the inverse of a batch's last step.
type transaction struct {
	Changes []*change `json:"changes,omitempty"`
	// Imports are the keys that dnf may import, and Drops those that golem removes.
	Imports []libdnf.Key `json:"imports,omitempty"`
	Drops   []libdnf.Key `json:"drops,omitempty"`
	// Enables are the module streams that golem enables before dnf runs, and Resets those that it resets afterwards.
	Enables []stream `json:"enables,omitempty"`
	Resets  []stream `json:"resets,omitempty"`

	// downloads are the leaving packages whose files Capture fetches.
	downloads versions
	dead      []string
	isUndo    bool
	// isUnplanned is true if the plan could not promise the result, so that the report tells it.
	isUnplanned bool
	// unplanned has the warnings that a deferred plan could not show.
	unplanned []string
	// surveys has the files from before the transaction, once that has run.
	surveys []*survey
}

func (tx *transaction) isEmpty() bool { return len(tx.Changes) == 0 && !tx.changesSettings() }

// changesSettings reports whether the transaction changes a key or a module stream.
func (tx *transaction) changesSettings() bool {
	return len(tx.Imports)+len(tx.Drops)+len(tx.Enables)+len(tx.Resets) > 0
}

func (tx *transaction) changeOf(name string) *change {
	if at := slices.IndexFunc(tx.Changes, func(c *change) bool { return c.Name == name }); at >= 0 {
		return tx.Changes[at]
	}
	return nil
}

func (tx *transaction) results() (all []string) {
	for _, c := range tx.Changes {
		if c.movesFiles() {
			all = append(all, c.result())
		}
	}
	return all
}

// Same implements port.Sight.
func (tx *transaction) Same(other any) bool {
	planned, ok := other.(*transaction)
	return ok && slices.Equal(tx.results(), planned.results())
}

// Among implements port.Parted.
func (tx *transaction) Among(others []any) bool {
	var approved []string
	for _, other := range others {
		if planned, ok := other.(*transaction); ok {
			approved = append(approved, planned.results()...)
		}
	}
	return !slices.ContainsFunc(tx.results(), func(result string) bool { return !slices.Contains(approved, result) })
}

// Print implements port.Fingerprinter.
func (tx *transaction) Print() string {
	return strings.Join(slices.Concat(tx.results(), fingerprintsOf(tx.Imports), streamNames(tx.Enables)), "\n")
}

func fingerprintsOf(keys []libdnf.Key) (all []string) {
	for _, k := range keys {
		all = append(all, k.Fingerprint)
	}
	return all
}

// transactionOf returns a step's transaction. It is empty unless the step is the last of its batch.
func transactionOf(s *state.Step) (*transaction, error) {
	tx := &transaction{}
	if s == nil || len(s.Inverse) == 0 {
		return tx, nil
	}
	if err := json.Unmarshal(s.Inverse, tx); err != nil {
		return nil, fmt.Errorf("read the step on the package %s: %w", s.Resource, err)
	}
	return tx, nil
}

// undoneTransactions returns the transactions that a rollback undoes, oldest first.
func undoneTransactions(w *port.World) (all []*transaction, _ error) {
	for _, s := range w.TakenBack {
		if s.Sort != Sort || s.Status != state.Done {
			continue
		}
		tx, err := transactionOf(s)
		if err != nil {
			return nil, err
		}
		all = append(all, tx)
	}
	return all, nil
}

// undoneChange returns the sum of a name's changes that a rollback undoes. To has each version that one of them installed.
func undoneChange(w *port.World, name string) (sum change, _ error) {
	undone, err := undoneTransactions(w)
	for _, tx := range undone {
		if c := tx.changeOf(name); c != nil {
			if sum.Name == "" {
				sum.Name, sum.From = name, c.From
			}
			sum.To = sum.To.with(c.arriving()...)
		}
	}
	return sum, err
}

// undoneSnapshots returns the states before the changes of version that a rollback undoes, oldest first.
func undoneSnapshots(w *port.World) (all []*snapshot, _ error) {
	undone, err := undoneTransactions(w)
	for _, tx := range undone {
		for _, c := range tx.Changes {
			if len(c.leaving()) > 0 {
				all = append(all, &c.From)
			}
		}
	}
	return all, err
}
