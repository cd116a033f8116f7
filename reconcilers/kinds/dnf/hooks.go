package dnf

import (
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
)

// The optional interfaces that this package implements.
var (
	_ port.TreeRefuser     = Reconciler{}
	_ port.PackageManager  = Reconciler{}
	_ port.Expander        = Reconciler{}
	_ port.ByProductTeller = Reconciler{}
	_ port.Stayer          = Reconciler{}
	_ port.Teller          = Reconciler{}
	_ readback.Reader      = Reconciler{}

	_ port.Sight = sight("")

	_ port.Sight         = (*transaction)(nil)
	_ port.Fingerprinter = (*transaction)(nil)
	_ port.Parted        = (*transaction)(nil)
)
