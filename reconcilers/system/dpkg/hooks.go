package dpkg

import "golem/reconcilers/port"

// The optional interfaces that this package implements.
var (
	_ port.Sight         = State{}
	_ port.Fingerprinter = State{}
)
