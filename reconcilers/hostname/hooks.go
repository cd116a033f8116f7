package hostname

import "golem/reconcilers/single"

// The hooks that this package implements.
var (
	_ single.Comparer[State] = names{}
	_ single.Preparer[State] = names{}
	_ single.Adopter         = names{}
)
