package trees

import (
	"golem/internal/readback"
	"golem/reconcilers/port"
)

// The optional interfaces that this package implements, checked at compile time.
var (
	_ port.Firer          = Reconciler{}
	_ port.TriggerStepper = Reconciler{}
	_ port.FoundRedactor  = Reconciler{}
	_ port.Teller         = Reconciler{}

	_ readback.Reader = Reconciler{}
)
