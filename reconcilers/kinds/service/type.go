package service

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Type returns the resource type of the system's units.
func Type() *port.ResourceType {
	r := Reconciler{}
	return &port.ResourceType{
		Name:       Sort,
		Kinds:      []*port.Kind{&Kind},
		Reconciler: r,
		Flush:      r.Flush,
		Review:     r.Review,
		UnitOf:     r.UnitOf,
		Prefetch:   prefetch,
		Batches:    port.Batches{Batch: r.Batch},
		Triggers:   port.Triggers{FiresLast: true, Foretell: r.Foretell, Fire: r.Fire, FiresInRollback: mayKeepRunning},
		ByProducts: port.ByProducts{Sweep: r.Sweep},
		Undoing:    port.Undoing{Halt: r.Halt},
		Found:      port.Found{TellFound: r.TellFound},
		Adoption:   port.Adoption{Adopt: r.Adopt},
		Dependents: port.Dependents{
			StopsWith: StopsWith, NoteDependents: NoteDependents, FailedRepairs: FailedRepairs, RepairAgain: RepairAgain,
		},
	}
}

// UserType returns the resource type of the units of `systemctl --user`.
func UserType() *port.ResourceType {
	r, t := UserReconciler, UserReconciler.Type()
	t.Reconciler = r
	t.Kinds = nil // the glyphs are a form of the kind service
	t.UnitOf = r.UnitOf
	t.Flush = r.Flush
	t.Triggers = port.Triggers{Foretell: r.Foretell, Fire: r.Fire, FiresInRollback: mayKeepRunning}
	t.ByProducts = port.ByProducts{Sweep: r.Sweep}
	t.Undoing.Halt = r.Halt
	return t
}

// Hooks implements single.Resource.
func (u userUnits) Hooks() single.Hooks[userUnit] {
	return single.Hooks[userUnit]{
		WhyNoTree: "Under --root golem changes a file tree and runs nothing in it. A user's service needs that user's systemctl; " +
			"apply in a chroot, or declare the link that enabling makes.",
		LookFor:  u.LookFor,
		Resting:  u.Resting,
		Carry:    u.Carry,
		Compared: u.Compared,
		Prepare:  u.Prepare,
	}
}

// The engine finds these interfaces in the values of a turn.
var (
	_ port.Sight         = sight{}
	_ port.Fingerprinter = sight{}
)
