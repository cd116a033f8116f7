package programs

import (
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

const commandKind = "command"

// comesWithPackage reports whether the plan so far installs a package that ships the program, also as a dependency.
func (e *MissingError) comesWithPackage(w *port.World) bool {
	isDeclared := func(earlier *port.Turn) bool { // counts even if apt's simulation has failed, which is an error of its own
		return port.TraitsOfSort(earlier.Sort).IsPackage && slices.ContainsFunc(earlier.Set, isPresent) && e.isShippedBy(earlier.Resource)
	}
	return slices.ContainsFunc(w.Earlier, isDeclared) ||
		slices.ContainsFunc(port.PendingPackages(w), func(p port.PendingPackage) bool { return e.isShippedBy(p.Name) })
}

func isPresent(g *scrolls.Glyph) bool { return !port.Absent(g.Attrs) }

func (e *MissingError) isShippedBy(resource string) bool {
	name, _, _ := strings.Cut(resource, ":") // the architecture
	return slices.ContainsFunc(e.Packages, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // the patterns are constants
		return matches
	})
}

// possibleSources names the glyphs before t that may bring the program.
func (e *MissingError) possibleSources(w *port.World, t *port.Turn) []string {
	var keys []string
	for _, earlier := range w.Earlier {
		if !e.MayComeWith(earlier) {
			continue
		}
		key := earlier.Resource // the undo of a command's old version has no entry in the plan
		if len(earlier.Changes) > 0 {
			key = string(earlier.Changes[0].Key)
		}
		keys = append(keys, key)
	}
	if w.AfterChanges && len(t.Set) > 0 {
		for _, g := range w.Above(t.Set[0]) {
			if mayRunAfterChanges(g) {
				keys = append(keys, string(g.Key))
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// mayRunAfterChanges reports whether g is a command that a trigger or a guard may run, although it plans no change.
func mayRunAfterChanges(g *scrolls.Glyph) bool {
	isSet := func(attr string) bool { return g.Attrs[attr] != nil }
	return g.Kind == commandKind && slices.ContainsFunc([]string{"triggered_by", "creates", "unless", "onlyif"}, isSet)
}

// MayComeWith reports whether an earlier change may bring the program in a way that the plan cannot see. If golem does
// not know all of the program's packages, as on an rpm host, any change that runs programs may.
func (e *MissingError) MayComeWith(earlier *port.Turn) bool {
	switch {
	case earlier.Sort == commandKind, earlier.Sort == port.ArchiveSort:
		return true
	case earlier.Sort == port.PathSort:
		return e.mayBeReachedThrough(earlier)
	case (len(e.Packages) == 0 || e.isForRPM) && earlier.RunsPrograms:
		return true
	case port.TraitsOfSort(earlier.Sort).IsPackage:
		isVendorsFile := func(g *scrolls.Glyph) bool { return g.Attrs["source"] != nil }
		lacksSimulation := earlier.Deferred != nil
		return lacksSimulation || slices.ContainsFunc(earlier.Set, isVendorsFile)
	}
	return slices.ContainsFunc(append(slices.Clip(earlier.Touches), earlier.Resource), e.mayLieIn) // like a checkout or a mount
}

func (e *MissingError) mayLieIn(dir string) bool {
	return slices.ContainsFunc(placesOf(e.Program), func(file string) bool { return path.IsAbs(dir) && host.Beneath(file, dir) })
}

// mayBeReachedThrough reports whether a changed path may be the program, or a link on the way to the program. It compares
// only names, because the directories above may be links.
func (e *MissingError) mayBeReachedThrough(earlier *port.Turn) bool {
	n, _ := host.NodeIn(earlier.Leaves)
	name := path.Base(earlier.Resource)
	if name == path.Base(e.Program) {
		return n.Type != host.Dir && n.Type != host.Absent
	}
	return slices.ContainsFunc(placesOf(e.Program), func(file string) bool {
		if n.Type == host.Link && strings.Contains(file, "/"+name+"/") {
			return true
		}
		_, err := os.Readlink(file) // a dangling link may lead to any path
		return err == nil
	})
}
