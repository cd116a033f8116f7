package archive

import (
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
)

// Compile-time checks of the optional interfaces that this package implements.
var (
	_ port.Refresher = Reconciler{}
	_ port.PathUser  = Reconciler{}
	_ port.Sharer    = Reconciler{}
	_ port.Leaver    = Reconciler{}
	_ port.Teller    = Reconciler{}

	_ port.Sight         = Sight{}
	_ port.Fingerprinter = Sight{}

	_ readback.Reader = Reconciler{}
)
