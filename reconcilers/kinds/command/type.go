package command

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
)

// Type returns the resource type of the kind command.
func Type() *port.ResourceType {
	r, t := Reconciler, Reconciler.Type()
	t.Reconciler = r
	t.Trier = r
	t.ChangeSets = changeset.Lister(ChangeSets)
	t.Triggers = port.Triggers{
		Foretell: r.Foretell, Fire: r.Fire, FiresAsStep: r.FiresAsStep, TriggerTurn: r.TriggerTurn, FiresInRollback: IsHandler,
	}
	t.Found.ShowFound = r.ShowFound
	t.Found.TellFound = r.TellFound
	t.Data = port.Data{DataOf: r.DataOf}
	t.Scripts = port.Scripts{Line: Line, WhyRollbackLeaves: WhyRollbackLeaves, RerunReplacesUndo: RerunReplacesUndo}
	return t
}

// Hooks implements single.Resource.
func (c commands) Hooks() single.Hooks[State] {
	return single.Hooks[State]{
		WhyNoTree: "A command runs on a host that is up, and this is a file tree.",
		Verify:    c.Verify,
		LookFor:   c.LookFor,
		Settle:    c.Settle,
		Stays:     c.Stays,
	}
}

// GeneratedType returns the resource type of generated files, like the initramfs.
func GeneratedType() *port.ResourceType {
	r, t := GeneratedReconciler, GeneratedReconciler.Type()
	t.Reconciler = r
	t.ByProducts.Sweep = r.Sweep
	t.ByProducts.TellByProduct = r.TellByProduct
	return t
}

// Hooks implements single.Resource.
func (generators) Hooks() single.Hooks[generatedFile] {
	return single.Hooks[generatedFile]{Rank: port.RankAboveHome + 1}
}
