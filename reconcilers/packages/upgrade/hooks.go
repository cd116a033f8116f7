package upgrade

import (
	"golem/internal/migrating"
	"golem/internal/readback"
	"golem/reconcilers/internal/checkpoint"
	"golem/reconcilers/port"
)

// The optional interfaces that this package implements.
var (
	_ port.TreeRefuser = Reconciler{}
	_ port.Refresher   = Reconciler{}
	_ port.Stayer      = Reconciler{}

	_ checkpoint.StoreUser = Reconciler{}
	_ migrating.Upgrade    = (*work)(nil)

	_ readback.Reader = Reconciler{}
)
