package user

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Compile-time checks of the optional interfaces that this package implements.
var (
	_ port.HomeMaker = userReconciler{}
	_ port.PathUser  = userReconciler{}
	_ port.Expander  = userReconciler{}

	_ port.HealthChecker = userReconciler{}

	_ port.TreeRefuser             = users{}
	_ single.ViewLooker[userState] = users{}
	_ single.Carrier[userState]    = users{}
	_ single.Comparer[userState]   = users{}
	_ single.Replanner[userState]  = users{}
	_ single.Preparer[userState]   = users{}
	_ single.Capturer[userState]   = users{}
	_ single.Ranker                = users{}
	_ single.Adopter               = users{}

	_ port.Halter = lingerReconciler{}

	_ port.TreeRefuser          = lingers{}
	_ single.ViewLooker[linger] = lingers{}
	_ single.Comparer[linger]   = lingers{}
	_ single.Preparer[linger]   = lingers{}

	_ port.TreeRefuser             = groups{}
	_ single.Comparer[groupState]  = groups{}
	_ single.Preparer[groupState]  = groups{}
	_ single.Capturer[groupState]  = groups{}
	_ single.Replanner[groupState] = groups{}
	_ single.Ranker                = groups{}
	_ single.Adopter               = groups{}
)
