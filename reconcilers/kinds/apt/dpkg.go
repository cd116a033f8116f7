package apt

import (
	"slices"
	"strings"

	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
)

// namedBy returns the package that a glyph names literally, without resolving virtual names.
func namedBy(db *dpkg.Database, g *scrolls.Glyph) string {
	name, arch, _ := strings.Cut(argumentsOf(g.Attrs).name, ":")
	return db.Resource(name, arch)
}

// provides reports whether a package on the host provides the name which a glyph declares.
func provides(db *dpkg.Database, resource string, g *scrolls.Glyph) bool {
	p := db.Packages[resource]
	if p == nil || len(p.Provides) == 0 {
		return false
	}
	name, _, _ := strings.Cut(argumentsOf(g.Attrs).name, ":")
	return slices.ContainsFunc(p.Provides, func(r dpkg.Relation) bool { return r.Name == name })
}

// An UnfinishedError lists packages that dpkg left half installed. Nothing can be installed or removed until they are repaired.
type UnfinishedError struct{ Packages []string }

func (e *UnfinishedError) Error() string {
	return "dpkg has left packages half done: " + strings.Join(e.Packages, ", ")
}

// Hint returns the commands that repair the packages.
func (*UnfinishedError) Hint() string {
	return "finish them first with: dpkg --configure -a (and, if that is not enough: apt-get --fix-broken install), or remove them with apt-get remove"
}
