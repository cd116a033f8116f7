package command

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
)

// Compile-time checks for the optional interfaces that this package implements.
var (
	_ port.Trier          = reconciler{}
	_ port.Checkpointer   = reconciler{}
	_ port.Firer          = reconciler{}
	_ port.TriggerStepper = reconciler{}
	_ port.FoundRedactor  = reconciler{}
	_ port.Teller         = reconciler{}

	_ port.ByProductTeller = generatedReconciler{}
	_ single.Ranker        = generators{}

	_ port.TreeRefuser         = commands{}
	_ single.Verifier[State]   = commands{}
	_ single.ViewLooker[State] = commands{}
	_ single.Replanner[State]  = commands{}
	_ single.Stayer[State]     = commands{}

	_ readback.Reader = reconciler{}
)
