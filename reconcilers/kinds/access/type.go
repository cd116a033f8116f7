package access

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Type returns the resource type of the kind access.
func Type() *port.ResourceType { return Reconciler.Type() }

// Hooks implements single.Resource.
func (g grants) Hooks() single.Hooks[State] {
	return single.Hooks[State]{
		LookFor: g.LookFor,
		There:   g.There,
		Adopt:   g.Adopt,
	}
}
