package container

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Type returns the resource type of the kind container.
func Type() *port.ResourceType {
	r, t := Reconciler, Reconciler.Type()
	t.Reconciler = r
	t.TellsPorts = true
	t.Undoing.Halt = r.Halt
	t.Found.TellFound = r.TellFound
	t.Health = port.Health{CheckHealth: r.CheckHealth}
	return t
}

// Hooks implements single.Resource.
func (c containers) Hooks() single.Hooks[containerState] {
	return single.Hooks[containerState]{
		WhyNoTree: "A container needs a host that runs, and this is a file tree.",
		Verify:    c.Verify,
		Compared:  c.Compared,
		Prepare:   c.Prepare,
		Stays:     c.Stays,
		Adopt:     c.Adopt,
	}
}

// NetworkType returns the resource type of the kind network.
func NetworkType() *port.ResourceType {
	r, t := NetworkReconciler, NetworkReconciler.Type()
	t.Reconciler = r
	t.TellsPorts = true
	t.Found.TellFound = r.TellFound
	return t
}

// Hooks implements single.Resource.
func (n networks) Hooks() single.Hooks[networkState] {
	return single.Hooks[networkState]{
		WhyNoTree: "A network needs a host that runs, and this is a file tree.",
		Prepare:   n.Prepare,
		Verify:    n.Verify,
		Adopt:     n.Adopt,
	}
}

// ImageType returns the resource type of the images that golem has pulled.
func ImageType() *port.ResourceType {
	r, t := ImageReconciler, ImageReconciler.Type()
	t.Reconciler = r
	t.ByProducts = port.ByProducts{Sweep: r.Sweep, TellByProduct: r.TellByProduct, There: r.There}
	return t
}
