package repository

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Type returns the resource type of the kind repository.
func Type() *port.ResourceType { return Reconciler.Type() }

// Hooks implements single.Resource.
func (a archives) Hooks() single.Hooks[Archive] {
	return single.Hooks[Archive]{
		LookFor:  a.LookFor,
		Compared: a.Compared,
		Prepare:  a.Prepare,
		Adopt:    a.Adopt,
		InFile:   a.InFile,
	}
}
