package runcmd

// These are for the tests that run whole command lines, and so cannot be in this package.
var (
	PruneIfDue        = pruneIfDue
	MinGlyphsToReplan = &minGlyphsToReplan
)
