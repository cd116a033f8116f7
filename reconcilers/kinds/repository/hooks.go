package repository

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// The hooks that this package implements.
var (
	_ single.ViewLooker[Archive] = archives{}
	_ single.Comparer[Archive]   = archives{}
	_ single.Preparer[Archive]   = archives{}
	_ single.Adopter             = archives{}
	_ port.FileAdopter           = archives{}
)
