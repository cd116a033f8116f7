package service

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
)

// Compile-time checks of the optional interfaces that this package implements.
var (
	_ port.TreeRefuser = Reconciler{}
	_ port.Reviewer    = Reconciler{}
	_ port.UnitNamer   = Reconciler{}
	_ port.Flusher     = Reconciler{}
	_ port.Firer       = Reconciler{}
	_ port.LastFirer   = Reconciler{}
	_ port.Halter      = Reconciler{}
	_ port.Teller      = Reconciler{}
	_ port.Adopter     = Reconciler{}

	_ port.UnitNamer = userReconciler{}
	_ port.Firer     = userReconciler{}
	_ port.Halter    = userReconciler{}
	_ port.Flusher   = userReconciler{}

	_ port.TreeRefuser            = userUnits{}
	_ single.ViewLooker[userUnit] = userUnits{}
	_ single.Stabilizer[userUnit] = userUnits{}
	_ single.Carrier[userUnit]    = userUnits{}
	_ single.Comparer[userUnit]   = userUnits{}
	_ single.Preparer[userUnit]   = userUnits{}

	_ port.Sight         = sight{}
	_ port.Fingerprinter = sight{}

	_ readback.Reader = Reconciler{}
	_ readback.Reader = userReconciler{}
)
