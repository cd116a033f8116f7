package file

import "golem/reconcilers/port"

// Type returns the resource type of paths: files, directories, links and the edits of files.
func Type() *port.ResourceType {
	r := Reconciler{}
	return &port.ResourceType{
		Name:       port.PathSort,
		Kinds:      declarable,
		Reconciler: r,
		IsShared:   true,
		HarmsAtEnd: harmsAtEnd,
		Verify:     r.Verify,
		Batches:    port.Batches{Batch: r.Batch},
		ByProducts: port.ByProducts{Rank: r.Rank, TellByProduct: r.TellByProduct, Sweep: r.Sweep, There: r.There},
		Undoing:    port.Undoing{Stays: r.Stays, NeedsSteps: isPrivateGlyph},
		Found:      port.Found{ShowFound: r.ShowFound, TellFound: r.TellFound},
		Adoption:   port.Adoption{Adopt: r.Adopt},
	}
}

// The engine finds these interfaces in the values of a turn.
var (
	_ port.Sight         = partSight{}
	_ port.Fingerprinter = partSight{}
)
