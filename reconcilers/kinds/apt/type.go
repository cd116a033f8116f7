package apt

import (
	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
)

const whyNoTree = "A package is installed on a running system; this is a file tree (--root)."

// Type returns the resource type of Debian packages.
func Type() *port.ResourceType {
	r := Reconciler{}
	return &port.ResourceType{
		Name:       port.PackageSort,
		Kinds:      []*port.Kind{&Kind},
		Reconciler: r,
		WhyNoTree:  whyNoTree,
		Expand:     r.Expand,
		Refresh:    r.Refresh,
		Packages:   r,
		ChangeSets: changeset.Lister(scripts.ChangeSets),
		Batches:    port.Batches{Batch: r.Batch, PlanBatch: r.PlanBatch},
		ByProducts: port.ByProducts{Sweep: r.Sweep, TellByProduct: r.TellByProduct, There: r.There},
		Undoing:    port.Undoing{Stays: r.Stays, Guard: guardUndo},
		Found:      port.Found{ListChanges: r.ListChanges, TellFound: r.TellFound},
		Adoption:   port.Adoption{Adopt: r.Adopt},
		Data:       port.Data{DataOf: r.DataOf},
	}
}

// The engine finds these interfaces in the values of a turn.
var (
	_ port.Prefetcher = (*turn)(nil)
)
