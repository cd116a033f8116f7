package debconf

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Type returns the resource type of the kind debconf.
func Type() *port.ResourceType { return Reconciler.Type() }

// Hooks implements single.Resource.
func (a answers) Hooks() single.Hooks[Answer] {
	return single.Hooks[Answer]{
		Compared: a.Compared,
		Adopt:    a.Adopt,
	}
}
