package access

import "golem/reconcilers/kit/single"

// The optional interfaces that this package implements, checked at compile time.
var (
	_ single.ViewLooker[State]       = grants{}
	_ single.PresenceReporter[State] = grants{}
	_ single.Adopter                 = grants{}
)
