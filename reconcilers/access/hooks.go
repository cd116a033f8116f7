package access

import "golem/reconcilers/single"

// The hooks that this package implements.
var (
	_ single.ViewLooker[State]       = grants{}
	_ single.PresenceReporter[State] = grants{}
	_ single.Adopter                 = grants{}
)
