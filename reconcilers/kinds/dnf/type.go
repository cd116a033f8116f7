package dnf

import "golem/reconcilers/port"

const whyNoTree = "A package is installed on a running system; this is a file tree (--root)."

// Type returns the resource type of RPM packages.
func Type() *port.ResourceType {
	r := Reconciler{}
	return &port.ResourceType{
		Name:       Sort,
		Kinds:      []*port.Kind{&Kind},
		Reconciler: r,
		WhyNoTree:  whyNoTree,
		Expand:     r.Expand,
		Packages:   r,
		Batches:    port.Batches{Batch: r.Batch, PlanBatch: r.PlanBatch},
		ByProducts: port.ByProducts{Sweep: r.Sweep, TellByProduct: r.TellByProduct},
		Undoing:    port.Undoing{Stays: r.Stays},
		Found:      port.Found{TellFound: r.TellFound},
	}
}

// The engine finds these interfaces in the values of a turn.
var (
	_ port.Sight         = sight("")
	_ port.Sight         = (*transaction)(nil)
	_ port.Fingerprinter = (*transaction)(nil)
	_ port.Parted        = (*transaction)(nil)
)
