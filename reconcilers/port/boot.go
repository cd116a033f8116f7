package port

import (
	"golem/reconcilers/host"
	"golem/scrolls"
)

// A Conduct is the way in which a kind treats its glyphs on a host that is not booted, or on a tree.
type Conduct int

const (
	// Unstated is the conduct of a kind that has no BootRule in its traits. The engine treats it like Works.
	Unstated Conduct = iota
	// Works means that the glyph is applied as on a booted host.
	Works
	// WritesFiles means that only the glyph's files are written. The boot then loads them into the kernel.
	WritesFiles
	// StartsLater means that the glyph's files and links are written. Its start and its triggers wait for the boot.
	StartsLater
	// Follows means that the glyph waits for the boot if an earlier glyph of its leaf does. The rest of the leaf then waits, too.
	Follows
	// Waits means that the whole glyph waits for the boot.
	Waits
	// Refuses means that the glyph is an error.
	Refuses
)

// A BootRule is a kind's decision for each host.BootState but Booted, in which every kind works.
type BootRule struct {
	Tree, NotBooted Conduct
	// Starts goes with StartsLater. It reports whether a glyph asks for a running unit.
	Starts func(*scrolls.Glyph) bool
}

// ConductOn returns the kind's conduct on a host.
func (r BootRule) ConductOn(h *host.Host) Conduct {
	switch h.BootState() {
	case host.FileTree:
		return r.Tree
	case host.NotBooted:
		return r.NotBooted
	}
	return Works
}
