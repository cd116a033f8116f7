package upgrade

import "golem/reconcilers/port"

// The hooks that this package implements.
var (
	_ port.Refresher = Reconciler{}
	_ port.Stayer    = Reconciler{}
)
