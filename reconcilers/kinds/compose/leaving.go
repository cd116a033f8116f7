package compose

import (
	"slices"

	"golem/reconcilers/port"
	"golem/state"
)

// networkSort is the journal's resource type for the kind network.
const networkSort = "network"

// The network kind calls these functions before it removes a docker network that a project's containers use.

// HasUndeclaredProject reports whether any applied compose project has been removed from the scroll.
func HasUndeclaredProject(w *port.World) bool {
	return slices.ContainsFunc(w.RecordsOf(Sort), func(r *state.Record) bool { return w.Declares(Sort, r.Resource) == nil })
}

// RemovesContainer reports whether the changes planned so far remove the container with the given id.
func RemovesContainer(w *port.World, id string) bool {
	return slices.ContainsFunc(w.Earlier, func(earlier *port.Turn) bool {
		t, isProject := earlier.Work.(*turn)
		return isProject && slices.ContainsFunc(t.services(verbRemove), func(name string) bool {
			return slices.Contains(t.From.Services[name].ids(), id)
		})
	})
}
