package kernel

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Compile-time checks for the optional interfaces that this package implements.
var (
	_ single.Comparer[Parameter] = parameters{}
	_ single.Preparer[Parameter] = parameters{}
	_ single.Adopter             = parameters{}
	_ port.FileAdopter           = parameters{}

	_ single.Carrier[Module]   = modules{}
	_ single.Comparer[Module]  = modules{}
	_ single.Replanner[Module] = modules{}
	_ single.Preparer[Module]  = modules{}
	_ single.Adopter           = modules{}
	_ port.FileAdopter         = modules{}
)
