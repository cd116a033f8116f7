package dataset

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Type returns the resource type of the kind dataset.
func Type() *port.ResourceType {
	r, t := Reconciler, Reconciler.Type()
	t.Reconciler = r
	t.Review = r.Review
	return t
}

// Hooks implements single.Resource.
func (d datasets) Hooks() single.Hooks[State] {
	return single.Hooks[State]{Stays: d.Stays}
}
