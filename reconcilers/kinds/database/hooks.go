package database

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
)

// Compile-time checks of the optional interfaces that this package implements.
var (
	_ port.Halter = reconciler[Database]{}
	_ port.Stayer = reconciler[Database]{}

	_ port.ByProductTeller = asideReconciler{}

	_ port.TreeRefuser            = databases{}
	_ single.ViewLooker[Database] = databases{}
	_ single.Carrier[Database]    = databases{}
	_ single.Comparer[Database]   = databases{}
	_ single.Replanner[Database]  = databases{}
	_ single.Preparer[Database]   = databases{}
	_ single.Adopter              = databases{}

	_ port.TreeRefuser        = users{}
	_ single.ViewLooker[User] = users{}
	_ single.Carrier[User]    = users{}
	_ single.Comparer[User]   = users{}
	_ single.Replanner[User]  = users{}
	_ single.Adopter          = users{}

	_ readback.Reader     = reconciler[Database]{}
	_ readback.HaltReader = reconciler[Database]{}
)
