package recursive

import (
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
)

// The optional interfaces that this package implements, checked at compile time.
var (
	_ port.Firer          = Reconciler{}
	_ port.TriggerStepper = Reconciler{}
	_ port.FoundRedactor  = Reconciler{}
	_ port.Teller         = Reconciler{}

	_ readback.Reader = Reconciler{}
)
