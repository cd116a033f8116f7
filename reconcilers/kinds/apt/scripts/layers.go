package scripts

import (
	"cmp"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// A layer holds the file changes that one package's maintainer scripts made during one run of apt.
type layer struct {
	// From and To are the versions before and after the transaction; "" means not installed.
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
	// Began is when the transaction began, in nanoseconds.
	Began int64          `json:"began"`
	Paths changeset.List `json:"paths"`
	// Times holds the old mtimes of all files that the transaction rewrote. An undo that restores a file's content also
	// restores its mtime.
	Times []stamp `json:"times,omitempty"`
	// Births holds the old creation times of the symlinks that the scripts recreated with the same target, as
	// ln -sf does. Such a symlink is missing from Paths, and would seem to be newer than the package.
	Births []birth `json:"births,omitempty"`
	// Gaps describes the changes that could not be recorded.
	Gaps []string `json:"gaps,omitempty"`
	// Summary is a readable list of the changes.
	Summary []string `json:"summary,omitempty"`

	// edited is set if Paths was modified and has to be written to the journal.
	edited bool
}

// A stamp records a file's content hash and mtime.
type stamp struct {
	Path  host.Bytes `json:"path"`
	Hash  string     `json:"hash"`
	Mtime int64      `json:"mtime"`
}

// A birth records when a symlink was created.
type birth struct {
	Path host.Bytes `json:"path"`
	Born int64      `json:"born"`
}

// setPaths replaces the recorded file changes with set, and stores their contents in the journal.
func (l *layer) setPaths(w *port.World, store port.Store, set []changeset.Path) (err error) {
	if err := changeset.Keep(w, store, set); err != nil {
		return err
	}
	l.Summary = summarize(w, set)
	l.Paths, err = changeset.Record(store, set)
	return err
}

func pathsOf(layers []layer) []changeset.Path {
	var all []changeset.Path
	for _, l := range layers {
		all = append(all, l.Paths.Paths...)
	}
	return all
}

// beganOf returns the start time of the oldest of the recorded transactions.
func beganOf(layers []layer) int64 {
	return slices.MinFunc(layers, func(a, b layer) int { return cmp.Compare(a.Began, b.Began) }).Began
}

// timesOf returns the file mtimes saved by all the given transactions, oldest first.
func timesOf(layers []layer) []stamp {
	var all []stamp
	for _, l := range layers {
		all = append(all, l.Times...)
	}
	slices.SortStableFunc(all, func(a, b stamp) int { return cmp.Compare(a.Mtime, b.Mtime) })
	return slices.Compact(all)
}

// stampsOf returns each changed file's hash and mtime from before its first change.
func stampsOf(changes []watch.Change) []stamp {
	var all []stamp
	for _, s := range spansOf(changes) {
		if s.Before.Type == host.File && !pathclass.IsPassing(s.Path) {
			all = append(all, stamp{host.Bytes(s.Path), s.Before.Hash, s.Before.Mtime})
		}
	}
	return all
}

// birthsOf returns the creation time that each symlink had before its first change.
func birthsOf(changes []watch.Change) []birth {
	var all []birth
	for _, s := range spansOf(changes) {
		if s.Before.Type == host.Link && !pathclass.IsPassing(s.Path) {
			all = append(all, birth{host.Bytes(s.Path), s.Born})
		}
	}
	return all
}

// compose merges successive changes of the same path into one net change, in the order in which they were made.
func compose(w *port.World, paths []changeset.Path) []changeset.Path {
	return changeset.ComposeAll(w.Host, w.Blobs, inOrder(paths))
}

// inOrder returns changes in the order in which they were made.
func inOrder(paths []changeset.Path) []changeset.Path {
	return slices.SortedStableFunc(slices.Values(paths), func(a, b changeset.Path) int { return cmp.Compare(a.Seq, b.Seq) })
}

// summarize returns a readable list of the changes in set. It omits the contents of created and deleted directories.
func summarize(w *port.World, set []changeset.Path) []string {
	var lines []string
	inside := " "
	for i := range set {
		p, at := &set[i], string(set[i].Path)
		verb := "changed"
		switch {
		case host.Beneath(at, inside), p.Package != "" && p.After.Type == host.Dir:
			continue
		case changeset.IsAccounts(at):
			for _, account := range changeset.NewAccounts(w, p) {
				lines = append(lines, "created "+account.String())
			}
		case p.Made() && p.After.Type == host.Dir:
			verb, inside, at = "created", at, at+"/"
		case p.Made():
			verb = "created"
		case p.After.Type == host.Absent:
			verb, inside = "deleted", at
		}
		lines = append(lines, verb+" "+host.Quoted(at))
	}
	return lines
}
