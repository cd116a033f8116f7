package archives

import "golem/reconcilers/port"

// The hooks that this package implements.
var (
	_ port.Refresher = Reconciler{}
	_ port.PathUser  = Reconciler{}
	_ port.Sharer    = Reconciler{}
	_ port.Leaver    = Reconciler{}
	_ port.Teller    = Reconciler{}

	_ port.Sight         = Sight{}
	_ port.Fingerprinter = Sight{}
)
