package upgrade

import "golem/reconcilers/port"

// The optional interfaces that this package implements.
var (
	_ port.TreeRefuser = Reconciler{}
	_ port.Refresher   = Reconciler{}
	_ port.Stayer      = Reconciler{}
)
