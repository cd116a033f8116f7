package locale

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Type returns the resource type of the kind locale.
func Type() *port.ResourceType { return Reconciler.Type() }

// Hooks implements single.Resource.
func (l locales) Hooks() single.Hooks[Locale] {
	return single.Hooks[Locale]{
		Prepare: l.Prepare,
		Adopt:   l.Adopt,
		InFile:  l.InFile,
	}
}
