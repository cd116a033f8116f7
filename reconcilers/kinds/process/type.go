package process

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Type returns the resource type of the kind process.
func Type() *port.ResourceType {
	r, t := Reconciler, Reconciler.Type()
	t.Reconciler = r
	t.UnitOf = r.UnitOf
	t.Batches = port.Batches{Batch: r.Batch}
	t.Triggers = port.Triggers{Foretell: r.Foretell, Fire: r.Fire}
	t.Undoing.Halt = r.Halt
	t.Found.ShowFound = r.ShowFound
	t.Found.TellFound = r.TellFound
	return t
}

// Hooks implements single.Resource.
func (p process) Hooks() single.Hooks[State] {
	return single.Hooks[State]{
		Verify:   p.Verify,
		LookFor:  p.LookFor,
		Compared: p.Compared,
		Resting:  p.Resting,
		Prepare:  p.Prepare,
		Capture:  p.Capture,
	}
}
