package git

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Compile-time checks of the optional interfaces that this package implements.
var (
	_ port.TreeRefuser           = checkouts{}
	_ single.PathNamer           = checkouts{}
	_ single.Comparer[Checkout]  = checkouts{}
	_ single.Verifier[Checkout]  = checkouts{}
	_ single.Replanner[Checkout] = checkouts{}
	_ single.Preparer[Checkout]  = checkouts{}
	_ single.Capturer[Checkout]  = checkouts{}
	_ single.Adopter             = checkouts{}
	_ port.FileAdopter           = checkouts{}
)
