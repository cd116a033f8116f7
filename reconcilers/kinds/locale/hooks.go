package locale

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Compile-time checks for the optional interfaces that this package implements.
var (
	_ single.Preparer[Locale] = locales{}
	_ single.Adopter          = locales{}
	_ port.FileAdopter        = locales{}
)
