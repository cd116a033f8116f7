package process

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
)

// Compile-time checks of the optional interfaces that this package implements.
var (
	_ port.UnitNamer     = reconciler{}
	_ port.Firer         = reconciler{}
	_ port.Halter        = reconciler{}
	_ port.FoundRedactor = reconciler{}
	_ port.Teller        = reconciler{}

	_ single.Verifier[State]   = process{}
	_ single.ViewLooker[State] = process{}
	_ single.Comparer[State]   = process{}
	_ single.Stabilizer[State] = process{}
	_ single.Preparer[State]   = process{}
	_ single.Capturer[State]   = process{}

	_ readback.Reader = reconciler{}
)
