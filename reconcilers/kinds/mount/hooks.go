package mount

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Compile-time checks for the optional interfaces that this package implements.
var (
	_ single.PathNamer        = mounts{}
	_ single.Comparer[Mount]  = mounts{}
	_ single.Verifier[Mount]  = mounts{}
	_ single.Stayer[Mount]    = mounts{}
	_ port.RebootRecoverer    = mounts{}
	_ single.Replanner[Mount] = mounts{}
	_ single.Preparer[Mount]  = mounts{}
	_ single.Adopter          = mounts{}

	_ single.PathNamer       = swaps{}
	_ single.Replanner[Swap] = swaps{}
	_ single.Preparer[Swap]  = swaps{}
	_ single.Adopter         = swaps{}
)
