package changeset

import (
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A forecast holds the results of the undos that a plan contains so far.
type forecast struct {
	nodes  map[string]host.Node
	gone   map[string]bool   // the journal keys of the programs that are undone
	handed map[string][]Path // the corrections to each remaining program's undo data; see Return.Handed
}

func forecastOf(w *port.World) *forecast {
	return port.Remember(w, "change sets", func() *forecast {
		return &forecast{nodes: map[string]host.Node{}, gone: map[string]bool{}, handed: map[string][]Path{}}
	})
}

// SetPlanned makes the rest of the plan see the host as it will be after this undo. owner is the journal key of the
// command or package being undone.
func (r *Return) SetPlanned(w *port.World, owner string) {
	f := forecastOf(w)
	f.gone[owner] = true
	for _, p := range r.Paths {
		f.nodes[string(p.Path)] = p.After
		if p.After.Type == host.Absent || isPartlyManaged(w, string(p.Path), p.After) {
			w.SetPlanned(string(p.Path), p.After)
		}
	}
	for other, paths := range r.Handed {
		f.handed[other] = overlay(f.handed[other], paths)
	}
}

// PlannedText returns a file's content after the undos that the plan contains so far. It returns false if they do not
// write the file, or if that content cannot be read.
func PlannedText(w *port.World, at string) (string, bool) {
	text, ok := readSmall(w.Host, w.Blobs, at, forecastOf(w).nodes[at])
	return string(text), ok
}
