package port

// The values in Turn.Seen and Turn.BatchPlan may implement these interfaces.

// A Sight is a resource's observed state. Apply compares it with the approved plan's, to detect that the host has changed.
type Sight interface {
	Same(other any) bool
}

// A Fingerprinter encodes a resource's observed state, without the values that change by themselves. A saved plan
// stores the result, so that a later apply can detect that the host has changed.
type Fingerprinter interface {
	Print() string
}

// A Parted is a Turn.BatchPlan that consists of parts, like the packages of an apt transaction. After a failure
// earlier in the run, a transaction may differ from the approved plan. Apply then checks that each part was approved.
type Parted interface {
	// Among reports whether each part, like one package's change, appears in at least one of the given approved plans.
	Among(others []any) bool
}
