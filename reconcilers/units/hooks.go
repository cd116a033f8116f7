package units

import "golem/reconcilers/port"

// The hooks that this package implements.
var (
	_ port.Reviewer  = Reconciler{}
	_ port.UnitNamer = Reconciler{}
	_ port.Flusher   = Reconciler{}
	_ port.Firer     = Reconciler{}
	_ port.LastFirer = Reconciler{}
	_ port.Halter    = Reconciler{}
	_ port.Teller    = Reconciler{}
	_ port.Adopter   = Reconciler{}

	_ port.Sight = sight("")
)
