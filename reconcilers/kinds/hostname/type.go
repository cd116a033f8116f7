package hostname

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Type returns the resource type of the kind hostname.
func Type() *port.ResourceType { return Reconciler.Type() }

// Hooks implements single.Resource.
func (n names) Hooks() single.Hooks[State] {
	return single.Hooks[State]{
		Compared: n.Compared,
		Prepare:  n.Prepare,
		Adopt:    n.Adopt,
	}
}
