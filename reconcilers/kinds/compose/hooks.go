package compose

import (
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
)

// The optional interfaces that this package implements, checked at compile time.
var (
	_ port.TreeRefuser    = Reconciler{}
	_ port.PathUser       = Reconciler{}
	_ port.Adopter        = Reconciler{}
	_ port.Checkpointer   = Reconciler{}
	_ port.Firer          = Reconciler{}
	_ port.TriggerStepper = Reconciler{}
	_ port.Halter         = Reconciler{}
	_ port.Stayer         = Reconciler{}
	_ port.FoundRedactor  = Reconciler{}
	_ port.Teller         = Reconciler{}

	_ port.Sight = observation("")

	_ readback.Reader     = Reconciler{}
	_ readback.HaltReader = Reconciler{}
)
