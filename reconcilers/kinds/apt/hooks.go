package apt

import (
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
)

// The optional interfaces that this package implements.
var (
	_ port.TreeRefuser     = Reconciler{}
	_ port.PackageManager  = Reconciler{}
	_ port.Expander        = Reconciler{}
	_ port.AccountMaker    = Reconciler{}
	_ port.Refresher       = Reconciler{}
	_ port.ByProductTeller = Reconciler{}
	_ port.Lasting         = Reconciler{}
	_ port.Teller          = Reconciler{}
	_ port.ChangeLister    = Reconciler{}
	_ port.Stayer          = Reconciler{}
	_ port.Checkpointer    = Reconciler{}
	_ port.Adopter         = Reconciler{}

	_ port.Prefetcher = (*turn)(nil)

	_ readback.Reader = Reconciler{}
)
