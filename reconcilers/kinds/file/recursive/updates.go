package recursive

import (
	"reflect"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// For each directory, the journal has one full list of paths and a few incremental updates, so that a run stores data
// in proportion to its changes.

// An update is an incremental change to the journal's list of paths. An entry with no attributes deletes its path.
type update struct {
	Blob  string `json:"blob"`
	Paths int    `json:"paths"`
}

// index returns all recorded paths, sorted, with the incremental updates applied.
func (s stored) index(w *port.World) (index, error) {
	all, err := s.merge(w, append([]update{{s.Blob, s.Paths}}, s.Updates...), nil)
	return slices.DeleteFunc(all, func(e entry) bool { return e.attrs == 0 }), err
}

// merge combines stored lists of paths, given oldest first, with entries that are not stored yet. For each path, the
// latest entry wins.
func (s stored) merge(w *port.World, listings []update, newest index) (index, error) {
	for _, u := range slices.Backward(listings) {
		older, err := readIndex(w, stored{Root: s.Root, Blob: u.Blob, Paths: u.Paths}, plannedListing(w, u.Blob))
		if err != nil {
			return nil, err
		}
		if len(newest) > 0 {
			older = append(slices.DeleteFunc(older, func(e entry) bool { return newest.at(e.path) != nil }), newest...)
			older.sort()
		}
		newest = older
	}
	return newest, nil
}

func (x index) sort() {
	slices.SortFunc(x, func(a, b entry) int { return strings.Compare(a.path, b.path) })
}

// keep adds a path to the directory's new journal record, and to the incremental update if its entry has changed.
func (t *turn) keep(e *entry) {
	t.record.add(e)
	i, isRecorded := t.recorded.search(e.path)
	if isRecorded {
		t.isKept[i] = true
	}
	isSame := isRecorded && (t.recorded[i] == *e || reflect.DeepEqual(t.recorded[i], *e))
	if !isSame && t.fitsUpdate(len(t.updated)) {
		t.updated = append(t.updated, *e)
	}
}

// fitsUpdate reports whether an update with this many entries is small enough to store instead of a new full listing.
func (t *turn) fitsUpdate(entries int) bool { return 2*entries < t.before.Paths }

// finishRecord returns the directory's new journal data, and the list of paths to store with it, if any. A new
// incremental update is merged with preceding updates of less than twice its size, so at most log2(paths) accumulate.
func (t *turn) finishRecord() (stored, host.Node, error) {
	for i, e := range t.recorded {
		if !t.isKept[i] && t.fitsUpdate(len(t.updated)) {
			t.updated = append(t.updated, entry{path: e.path})
		}
	}
	after := t.before
	staying, entries := len(after.Updates), len(t.updated)
	for ; staying > 0 && after.Updates[staying-1].Paths < 2*entries; staying-- {
		entries += after.Updates[staying-1].Paths
	}
	if !t.fitsUpdate(entries) || t.root != string(after.Root) {
		whole := t.record.finish()
		return stored{Blob: whole.Hash, Paths: t.record.count}, whole, nil
	}
	if entries == 0 {
		return after, host.Node{}, nil
	}
	t.updated.sort()
	merged, err := after.merge(t.w, after.Updates[staying:], t.updated)
	var l listing
	for i := range merged {
		l.add(&merged[i])
	}
	newest := l.finish()
	after.Updates = append(slices.Clip(after.Updates[:staying]), update{newest.Hash, l.count})
	return after, newest, err
}
