package changeset

import (
	"slices"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
)

// ReadBack reads back the paths of a set that has been undone by the given rules.
func ReadBack(w *port.World, reading *port.Reading, set []Path, rules Rules) {
	isSpared := sparedBy(w, set, rules)
	for i := range set {
		reading.PathUnless(string(set[i].Path), set[i].Before, set[i].After, isSpared)
	}
}

// ReadBack reads back the paths that the applied undo should have changed.
func (r *Return) ReadBack(w *port.World, reading *port.Reading) {
	rules := r.rules
	rules.Data = slices.Concat(rules.Data, r.DataPaths())
	isSpared := sparedBy(w, r.set, rules) // Finish may have planned again
	for i := range r.Paths {
		reading.PathUnless(string(r.Paths[i].Path), r.Paths[i].Before, r.Paths[i].After, isSpared)
	}
}

// ReadBackOmitted reads back the set's files that a rollback's plan neither changes nor names. It skips the files in held,
// the program's current set: those may pass to a later program that wrote the same.
func (r *Return) ReadBackOmitted(reading *port.Reading, held []Path) {
	planned, lost, own, stale := Index(r.Paths), Index(r.Lost), Index(held), r.StaleFiles()
	for i := range r.set {
		p, at := &r.set[i], string(r.set[i].Path)
		isNamed := lost[at] != nil || r.inData(at) || slices.ContainsFunc(r.Stays, func(s Stay) bool { return s.Path == at })
		isTools := IsTable(at) || pathclass.IsPassing(at) || slices.Contains(stale, at)
		isOmitted := planned[at] == nil && own[at] == nil && !isNamed && !isTools
		if isOmitted && p.Before.Type == host.File && !p.Before.SameContent(p.After) {
			reading.Path(at, p.After, p.Before)
		}
	}
}

// sparedBy returns a function that reports whether the undo of a set would leave a path as it is now.
func sparedBy(w *port.World, set []Path, rules Rules) func(at string) (bool, error) {
	pending := sync.OnceValues(func() (map[string]*Path, error) {
		again, err := Plan(w, set, rules)
		if err != nil {
			return nil, err
		}
		return Index(again.Paths), nil
	})
	return func(at string) (bool, error) {
		changes, err := pending()
		return err == nil && changes[at] == nil, err
	}
}
