package file

import (
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
)

// The optional interfaces that this package implements, checked at compile time.
var (
	_ port.Sharer          = Reconciler{}
	_ port.Ranker          = Reconciler{}
	_ port.ByProductTeller = Reconciler{}
	_ port.Verifier        = Reconciler{}
	_ port.Stayer          = Reconciler{}
	_ port.Lasting         = Reconciler{}
	_ port.FoundRedactor   = Reconciler{}
	_ port.Teller          = Reconciler{}
	_ port.Adopter         = Reconciler{}

	_ port.Sight         = partSight{}
	_ port.Fingerprinter = partSight{}

	_ readback.Reader = Reconciler{}
)
