package debconf

import "golem/reconcilers/kit/single"

// Compile-time checks of the optional interfaces that this package implements.
var (
	_ single.Comparer[Answer] = answers{}
	_ single.Adopter          = answers{}
)
