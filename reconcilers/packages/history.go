package packages

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/state"
)

// A history is the ledger's entry about what a package changed beyond dpkg's lists. It is apart from the package's record,
// because other packages' steps add to it, and because it outlives the record while data keeps the package's configuration.
type history struct {
	// Origin reports that golem installed the package, and watched that.
	Origin bool `json:"origin,omitempty"`
	// Removed reports that golem removed the package without undoing its changes. Purge is the mode of that removal, and
	// Data the data that stayed.
	Removed bool     `json:"removed,omitempty"`
	Purge   string   `json:"purge,omitempty"`
	Data    []string `json:"data,omitempty"`
	// Before are its configuration files before golem installed it.
	Before []swap.PathNode `json:"before,omitempty"`
	// Layers has one change set for each transaction that changed the package, oldest first.
	Layers []layer `json:"layers"`
}

// A layer is what one transaction changed for one package.
type layer struct {
	// From and To are the versions before and after it; "" for none.
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
	// Began is when the transaction began, in nanoseconds.
	Began int64          `json:"began"`
	Paths changeset.List `json:"paths"`
	// Times has the files that the transaction rewrote, whoever did it. A file gets its time back with its content.
	Times []stamp `json:"times,omitempty"`
	// Gaps say what could not be recorded.
	Gaps []string `json:"gaps,omitempty"`
	// Summary lists the changes for people.
	Summary []string `json:"summary,omitempty"`

	// edited reports that Paths has changed since the journal got it.
	edited bool
}

// A stamp is the content and time that a file had.
type stamp struct {
	Path  host.Bytes `json:"path"`
	Hash  string     `json:"hash"`
	Mtime int64      `json:"mtime"`
}

// historySuffix follows a package's resource in the name of its history. No package has a slash in its name.
const historySuffix = "/changes"

func historyKey(resource string) string {
	return host.RecordKey(port.PackageSort, resource+historySuffix)
}

func decodeHistory(entry *state.Entry) *history {
	h := &history{}
	if entry == nil || json.Unmarshal(entry.Body, h) != nil {
		return nil
	}
	return h
}

// historyOf returns a package's history, without opening its paths; nil if it has none.
func historyOf(w *port.World, resource string) *history {
	return decodeHistory(w.Ledger[historyKey(resource)])
}

// setHistory changes a package's history as a part of a turn. One without layers is removed.
func setHistory(t *port.Turn, w *port.World, resource string, h *history) {
	if h != nil && len(h.Layers) == 0 {
		h = nil
	}
	port.SetLedgerEntry(t, w, port.PackageSort, resource+historySuffix, h)
	changeset.Disinherit(w, t, historyKey(resource)) // an opened history has all that it inherited
}

// replace puts paths into the first layer, in the place of those that the history has.
func (h *history) replace(paths []changeset.Path) {
	replaced := changeset.Index(paths)
	for i := range h.Layers {
		l := &h.Layers[i]
		set := slices.DeleteFunc(slices.Clone(l.Paths.Paths), func(p changeset.Path) bool { return replaced[string(p.Path)] != nil })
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

// record gives the journal the paths of the layers that were edited.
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

// openHistories returns all histories with their paths, by package.
func openHistories(w *port.World) (map[string]*history, error) {
	all := map[string]*history{}
	for _, entry := range w.Ledger {
		if entry == nil || entry.Sort != port.PackageSort || !strings.HasSuffix(entry.Resource, historySuffix) {
			continue
		}
		resource, h := strings.TrimSuffix(entry.Resource, historySuffix), decodeHistory(entry)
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

// isWhole reports whether golem installed the package and knows all that it changed.
func (h *history) isWhole() bool {
	return h != nil && h.Origin && !slices.ContainsFunc(h.Layers, func(l layer) bool { return len(l.Gaps) > 0 })
}

// isKnown reports whether golem can purge a package by what is there, and need not go by its removal script.
func isKnown(w *port.World, resource string) bool {
	return w.Ledger[historyKey(resource)] != nil && canWatch(w) && historyOf(w, resource).isWhole()
}

// originalOf returns the state and the configuration files that a package had before golem. One that golem removed, and whose
// configuration stayed with its data, was not installed.
func originalOf(w *port.World, resource string, now dpkg.State) (dpkg.State, trace) {
	if now.Status != dpkg.ConfigFiles {
		return now, trace{}
	}
	if h := historyOf(w, resource); h != nil && h.Origin && h.Removed {
		return dpkg.AbsentState(), trace{Before: h.Before}
	}
	return now, trace{}
}

// since returns the index of the layer that took the package from one version, if the later ones took it to another; else -1.
func (h *history) since(from, to string) int {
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

func pathsOf(layers []layer) []changeset.Path {
	var all []changeset.Path
	for _, l := range layers {
		all = append(all, l.Paths.Paths...)
	}
	return all
}

// beganOf returns when the oldest of some layers began.
func beganOf(layers []layer) int64 {
	return slices.MinFunc(layers, func(a, b layer) int { return cmp.Compare(a.Began, b.Began) }).Began
}

// compose returns the one change set that undoes several changes of the same paths, in the order of their numbers.
func compose(w *port.World, paths []changeset.Path) []changeset.Path {
	paths = slices.Clone(paths)
	slices.SortStableFunc(paths, func(a, b changeset.Path) int { return cmp.Compare(a.Seq, b.Seq) })
	var rounds [][]changeset.Path // the first change of each path, the second, and so on
	count := map[host.Bytes]int{}
	for _, p := range paths {
		n := count[p.Path]
		if count[p.Path]++; n == len(rounds) {
			rounds = append(rounds, nil)
		}
		rounds[n] = append(rounds[n], p)
	}
	var set []changeset.Path
	for _, later := range rounds {
		set = changeset.Compose(w.Host, w.Blobs, set, later)
	}
	return set
}

// othersOf returns the change sets of some histories.
func othersOf(w *port.World, histories map[string]*history) []changeset.Other {
	var all []changeset.Other
	for _, resource := range slices.Sorted(maps.Keys(histories)) {
		if layers := histories[resource].Layers; len(layers) > 0 {
			all = append(all, changeset.Other{Owner: resource, Paths: compose(w, pathsOf(layers))})
		}
	}
	return all
}

// summarize lists a change set for people. A new directory stands for its contents.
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
				lines = append(lines, "created "+account)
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

// ListChanges implements port.ChangeLister. It includes the dependencies that came with the package.
func (Reconciler) ListChanges(rec *state.Record, ledger map[string]*state.Entry) []string {
	var lines []string
	add := func(resource, suffix string) {
		h := decodeHistory(ledger[historyKey(resource)])
		for i := 0; h != nil && i < len(h.Layers); i++ {
			for _, line := range h.Layers[i].Summary {
				lines = append(lines, line+suffix)
			}
			for _, gap := range h.Layers[i].Gaps {
				lines = append(lines, "not recorded: "+gap+suffix)
			}
		}
	}
	add(rec.Resource, "")
	for resource, b := range byProducts(&port.World{Ledger: ledger}) {
		if slices.Contains(b.With, rec.Resource) {
			add(resource, " ("+resource+")")
		}
	}
	return lines
}
