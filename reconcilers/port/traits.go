package port

import (
	"cmp"
	"slices"

	"golem/scrolls"
)

// This file has the decisions of each kind that are no part of the released Kind (ADR 0220). A kind states them in one
// value, in its traits.go. The engine, the commands and the other kinds ask here, and keep no list of kinds' names.
//
// reconcilers/traits_test.go fails for a kind that lacks a decision.

// Traits describes one kind. Kind, Boot, Claims, Path and InTest are required.
type Traits struct {
	Kind *Kind
	// Boot is the kind's conduct in a file tree, and before the boot.
	Boot BootRule
	// Claims says whose bytes the kind's files hold.
	Claims Claims
	// Path says which triggers by path a glyph fires.
	Path PathTraits
	// InTest is the kind's treatment in the container of golem test.
	InTest TestTreatment

	// IsPackage is set for a kind whose resources are the host's packages, by their names.
	IsPackage bool
	// Images is set for a kind that runs the images of containers.
	Images ImageReader
	// Units is set for a kind that runs units of the system's systemd. It lists them for the name in a glyph's key, or for a
	// resource. The first unit is the main one. attrs is nil if the caller needs only that unit.
	Units func(name string, attrs scrolls.Attrs) []string
	// WatchesStarts is set for a kind that watches each of its starts for the time in stays_up. A check after a change of any
	// other kind waits by itself.
	WatchesStarts bool
	// Migration is set for a kind that may migrate data (ADR 0195). It returns the arguments that identify a glyph's
	// migration across hosts, or nil if the glyph is no migration.
	Migration func(g *scrolls.Glyph) []any
}

// A TestTreatment says how golem test handles the glyphs of a kind.
type TestTreatment int

// golem test handles a kind without a Treatment like AppliesInTest.
const (
	// AppliesInTest means that a container can hold the glyph.
	AppliesInTest TestTreatment = iota + 1
	// MayUseContainers is like AppliesInTest, but the glyph runs a program that may talk to a skipped container.
	MayUseContainers
	// NeedsKernel means that the glyph is skipped, because it needs a kernel or disks of its own.
	NeedsKernel
	// NeedsEngine means that the glyph is skipped, because it needs docker or podman.
	NeedsEngine
	// RunsContainers is like NeedsEngine, and later glyphs and checks may depend on the glyph's containers.
	RunsContainers
)

// Only Declare writes these variables, before main begins.
var (
	declared []*Traits // by their Kind.Sort, so that the order does not depend on that of the imports
	byName   = map[string]*Traits{}
	noTraits = &Traits{}
)

// Declare makes a kind's traits known to every program that links the kind. Call it only as `var _ = DeclareTraits(…)`.
// It panics if the kind has traits already.
func DeclareTraits(t Traits) *Traits {
	if byName[t.Kind.Name] != nil {
		panic("declare the traits of the kind " + t.Kind.Name + ": it has some already")
	}
	declared, byName[t.Kind.Name] = append(declared, &t), &t
	slices.SortStableFunc(declared, func(a, b *Traits) int { return cmp.Compare(a.Kind.Sort, b.Kind.Sort) })
	return &t
}

// TraitsOf returns the traits of a kind. They are empty for a kind that only a newer golem knows. The caller must not change them.
func TraitsOf(kind string) *Traits {
	if t := byName[kind]; t != nil {
		return t
	}
	return noTraits
}

// TraitsOfSort is Of for the first kind whose resources have a type.
func TraitsOfSort(sort string) *Traits {
	if at := slices.IndexFunc(declared, func(t *Traits) bool { return t.Kind.Sort == sort }); at >= 0 {
		return declared[at]
	}
	return noTraits
}

// KindsWith returns the names of the kinds that make some changes, in the order of those changes.
func KindsWith(changes ...PathChange) (names []string) {
	for _, change := range changes {
		for _, t := range declared {
			if t.Path.Change == change {
				names = append(names, t.Kind.Name)
			}
		}
	}
	return names
}
