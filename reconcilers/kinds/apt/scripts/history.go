package scripts

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/state"
)

// A history is the journal entry for the changes that a package's scripts made outside dpkg's file lists. It is separate
// from the package's main record, because installing other packages adds to it through triggers, and because it must
// survive the removal if data prevents a purge.
type history struct {
	// Origin is set if golem installed the package and recorded the installation.
	Origin bool `json:"origin,omitempty"`
	// Removed is set if golem removed the package without undoing its scripts' changes. Purge is the purge mode that
	// applied then, and Data lists the data directories that were left on the host.
	Removed bool       `json:"removed,omitempty"`
	Purge   purge.Mode `json:"purge,omitempty"`
	Data    []string   `json:"data,omitempty"`
	// Continues is set if a rollback reinstalled the package. It is the time of the original installation. Users are the
	// users created back then, who may still own files outside the package's directories.
	Continues int64    `json:"continues,omitempty"`
	Users     []string `json:"users,omitempty"`
	// Before holds the package's conffiles from before golem installed it.
	Before []replace.PathNode `json:"before,omitempty"`
	// With lists the declared packages that pulled this one in as a dependency. If it is empty, all packages installed
	// in the same run of apt count as having done so.
	With []string `json:"with,omitempty"`
	// Layers holds the file changes of each apt transaction on the package, oldest first.
	Layers []layer `json:"layers"`
}

// A History summarizes the recorded changes of a package's maintainer scripts. It is the zero value if none are recorded.
type History struct {
	Exists bool
	// Judged is set if golem can search for the package's user data: it installed the package, and can log apt's writes.
	// Recorded is set if, in addition, golem logged every change that its scripts made.
	Judged, Recorded bool
	// Changed reports that the scripts changed something.
	Changed bool
	// Removed reports that golem installed the package, and removed it without a purge. Before are its configuration files
	// before that installation.
	Removed bool
	Before  []replace.PathNode
}

// HistoryOf returns the summary of a package's script history.
func HistoryOf(w *port.World, resource string) History {
	h := historyOf(w, resource)
	if h == nil {
		return History{}
	}
	hasGaps := slices.ContainsFunc(h.Layers, func(l layer) bool { return len(l.Gaps) > 0 })
	judged := h.Origin && whyUnwatched(w) == nil
	return History{
		Exists: true, Judged: judged, Recorded: judged && !hasGaps, Removed: h.Origin && h.Removed, Before: h.Before,
		Changed: slices.ContainsFunc(h.Layers, func(l layer) bool { return len(l.Summary) > 0 }),
	}
}

// historySuffix follows a package's name in the journal key of its script changes. Package names cannot contain a slash.
const historySuffix = "/changes"

// HistoryKey returns the journal key under which a package's script changes are stored.
func HistoryKey(resource string) string {
	return host.RecordKey(port.PackageSort, resource+historySuffix)
}

// PackageOf returns the package whose script changes a journal entry holds. ok is false for any other entry.
func PackageOf(entry *state.Entry) (resource string, ok bool) {
	if entry == nil || entry.Sort != port.PackageSort {
		return "", false
	}
	return strings.CutSuffix(entry.Resource, historySuffix)
}

// IsOrigin reports whether a journal entry holds the script changes of a package that golem installed.
func IsOrigin(entry *state.Entry) bool {
	h := decodeHistory(entry)
	return h != nil && h.Origin
}

func decodeHistory(entry *state.Entry) *history {
	h := &history{}
	if entry == nil || json.Unmarshal(entry.Body, h) != nil {
		return nil
	}
	return h
}

// historyOf returns the journal entry of a package's script changes, or nil. It does not load the lists of changed paths.
func historyOf(w *port.World, resource string) *history {
	return decodeHistory(w.Ledger[HistoryKey(resource)])
}

// Forget deletes a package's recorded script changes from the journal when t is applied.
func Forget(t *port.Turn, w *port.World, resource string) { setHistory(t, w, resource, nil) }

// setHistory stores a package's script changes in the journal when t is applied. A nil or empty h deletes the entry.
func setHistory(t *port.Turn, w *port.World, resource string, h *history) {
	if h != nil && len(h.Layers) == 0 {
		h = nil
	}
	port.SetLedgerEntry(t, w, port.PackageSort, resource+historySuffix, h)
	changeset.Disinherit(w, t, HistoryKey(resource)) // drop the separate list of files that command glyphs left for this package to restore; h now includes them
}

// openHistories loads the recorded script changes of all packages, including the lists of changed paths.
func openHistories(w *port.World) (map[string]*history, error) {
	all := map[string]*history{}
	for _, entry := range w.Ledger {
		resource, ok := PackageOf(entry)
		if !ok {
			continue
		}
		h := decodeHistory(entry)
		if h == nil {
			return nil, fmt.Errorf("read what %s changed: this golem does not know the form", resource)
		}
		for i := range h.Layers {
			if err := h.Layers[i].Paths.Open(w.Blobs); err != nil {
				return nil, fmt.Errorf("read what %s changed: %w", resource, err)
			}
		}
		if err := h.addInherited(w, resource); err != nil {
			return nil, err
		}
		all[resource] = h
	}
	return all, nil
}

// isOrigin reports whether golem installed the package. h may be nil.
func (h *history) isOrigin() bool { return h != nil && h.Origin }

// cameWith reports whether golem installed h's package as a dependency of the named package. The second argument is
// the named package's history, and may be nil.
func (h *history) cameWith(resource string, other *history) bool {
	if len(h.With) > 0 {
		return slices.Contains(h.With, resource)
	}
	return other != nil && len(h.Layers) > 0 &&
		slices.ContainsFunc(other.Layers, func(l layer) bool { return l.Began == h.Layers[0].Began })
}

// replace discards all recorded changes to the given paths, and stores the new entries with the oldest transaction.
func (h *history) replace(paths []changeset.Path) {
	replaced := changeset.Index(paths)
	isReplaced := func(p changeset.Path) bool { return replaced[string(p.Path)] != nil }
	for i := range h.Layers {
		l := &h.Layers[i]
		set := slices.DeleteFunc(slices.Clone(l.Paths.Paths), isReplaced)
		if i == 0 {
			for _, p := range replaced {
				set = append(set, *p)
			}
		} else if len(set) == len(l.Paths.Paths) {
			continue
		}
		changeset.Sort(set)
		l.Paths.Paths, l.edited = set, true
	}
}

// record writes the path lists that were modified in memory back to the journal.
func (h *history) record(w *port.World, store port.Store) error {
	for i := range h.Layers {
		if l := &h.Layers[i]; l.edited {
			if err := l.setPaths(w, store, l.Paths.Paths); err != nil {
				return err
			}
		}
	}
	return nil
}

// layerFrom returns the index in h.Layers of the last apt transaction that started at the version "from". It returns -1
// if there is none, or if the newest transaction did not end at the version "to".
func (h *history) layerFrom(from, to string) int {
	if h == nil || len(h.Layers) == 0 || h.Layers[len(h.Layers)-1].To != to {
		return -1
	}
	for i, l := range slices.Backward(h.Layers) {
		if l.From == from {
			return i
		}
	}
	return -1
}

// Summary returns a readable list of the changes that a package's scripts made.
func Summary(ledger map[string]*state.Entry, resource string) (lines []string) {
	for _, l := range cmp.Or(decodeHistory(ledger[HistoryKey(resource)]), &history{}).Layers {
		lines = append(lines, l.Summary...)
		for _, gap := range l.Gaps {
			lines = append(lines, "not recorded: "+gap)
		}
	}
	return lines
}
