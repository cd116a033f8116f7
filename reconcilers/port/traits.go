package port

import (
	"cmp"
	"slices"

	"golem/scrolls"
)

// Traits has a kind's decisions. The engine, the commands and the other kinds ask here, and keep no list of kinds'
// names. Boot, Claims, Path and InTest are required: reconcilers/traits_test.go fails for a kind that lacks one.
type Traits struct {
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
	// IsAccount is set for a kind whose resources let somebody log in.
	IsAccount bool
	// Images is set for a kind that runs the images of containers.
	Images ImageReader
	// Units is set for a kind that runs units of the system's systemd. It lists them for the name in a glyph's key, or for a
	// resource. The first unit is the main one. attrs is nil if the caller needs only that unit.
	Units func(name string, attrs scrolls.Attrs) []string
	// WatchesStarts is set for a kind that watches each of its starts for the time in stays_up. A check after a change of any
	// other kind waits by itself.
	WatchesStarts bool
	// Migration is set for a kind that may migrate data. It returns the arguments that identify a glyph's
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

var noTraits Traits

// TraitsOf returns the traits of a kind. They are empty for a kind that only a newer golem knows. The caller must not change them.
func TraitsOf(kind string) *Traits {
	if k := KindOf(kind); k != nil {
		return &k.Traits
	}
	return &noTraits
}

// TraitsOfSort is TraitsOf for the first kind of a resource type.
func TraitsOfSort(sort string) *Traits {
	if kinds := TypeOf(sort).Kinds; len(kinds) > 0 {
		return &kinds[0].Traits
	}
	return &noTraits
}

// KindsWith returns the names of the kinds that make some changes, in the order of those changes, and then of their types' names.
func KindsWith(changes ...PathChange) (names []string) {
	kinds := slices.SortedStableFunc(slices.Values(Kinds()), func(a, b *Kind) int { return cmp.Compare(a.Sort, b.Sort) })
	for _, change := range changes {
		for _, kind := range kinds {
			if kind.Traits.Path.Change == change {
				names = append(names, kind.Name)
			}
		}
	}
	return names
}

// UnitOf returns the unit that runs a resource. It returns "" for a resource that is no unit of the system.
func UnitOf(sort, resource string) string {
	if units := TraitsOfSort(sort).Units; units != nil {
		return units(resource, nil)[0]
	}
	return ""
}
