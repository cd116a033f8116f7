package upgrade

import (
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
)

// The optional interfaces that this package implements.
var (
	_ port.TreeRefuser = Reconciler{}
	_ port.Refresher   = Reconciler{}
	_ port.Stayer      = Reconciler{}

	_ checkpoint.StoreUser = Reconciler{}
	_ port.UpgradeWork     = (*work)(nil)

	_ readback.Reader = Reconciler{}
)
