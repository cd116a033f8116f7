package container

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
)

// Compile-time checks of the optional interfaces that this package implements.
var (
	_ port.PortTeller    = reconciler{}
	_ port.Halter        = reconciler{}
	_ port.Teller        = reconciler{}
	_ port.HealthChecker = reconciler{}

	_ port.PortTeller = networkReconciler{}
	_ port.Teller     = networkReconciler{}

	_ port.ByProductTeller = imageReconciler{}
	_ port.Lasting         = imageReconciler{}

	_ port.TreeRefuser                = containers{}
	_ single.Verifier[containerState] = containers{}
	_ single.Comparer[containerState] = containers{}
	_ single.Preparer[containerState] = containers{}
	_ single.Stayer[containerState]   = containers{}
	_ single.Adopter                  = containers{}

	_ port.TreeRefuser              = networks{}
	_ single.Preparer[networkState] = networks{}
	_ single.Verifier[networkState] = networks{}
	_ single.Adopter                = networks{}

	_ readback.Reader = reconciler{}
	_ readback.Reader = networkReconciler{}
)
