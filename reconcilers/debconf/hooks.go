package debconf

import "golem/reconcilers/single"

// The hooks that this package implements.
var (
	_ single.Comparer[Answer] = answers{}
	_ single.Adopter          = answers{}
)
