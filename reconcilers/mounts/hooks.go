package mounts

import "golem/reconcilers/single"

// The hooks that this package implements.
var (
	_ single.Replanner[Mount] = mounts{}
	_ single.Preparer[Mount]  = mounts{}
	_ single.Adopter          = mounts{}

	_ single.Preparer[Swap] = swaps{}
	_ single.Adopter        = swaps{}
)
