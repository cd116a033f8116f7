package dpkg

import "golem/reconcilers/port"

// The engine finds these interfaces in the values of a turn.
var (
	_ port.Sight         = State{}
	_ port.Fingerprinter = State{}
)
