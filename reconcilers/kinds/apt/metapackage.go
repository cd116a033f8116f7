package apt

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// A package like telnet or nginx-light has no program itself, but depends on the package that has: its holder. This file finds the
// holders of an absent package, and warns of those that stay. orphaned.go decides which of them go.

// programHolders returns the dependencies that have the programs of the removed package: one with a program of the
// package's name, or any with a program if the package has only documentation.
func (t *turn) programHolders() (holders []string, err error) {
	files := map[string]packageFiles{}
	filesOf := func(resource string) packageFiles {
		if p := t.db.Packages[resource]; files[resource] == nil && p != nil && err == nil {
			files[resource], err = p.Info().Paths(t.w.Host)
		}
		return files[resource]
	}
	own, _ := t.db.Split(t.Resource)
	t.graph().Reach([]string{t.Resource}, scripts.Wants, func(from, other string, _ dpkg.Relation) bool {
		if !t.isUnmanaged(other) {
			return false
		}
		programs, isMeta := filesOf(other).programs(), filesOf(from).hasOnlyDocs()
		if slices.Contains(programs, own) || (len(programs) > 0 && isMeta) {
			holders = append(holders, other)
		}
		return isMeta && filesOf(other).hasOnlyDocs()
	})
	slices.Sort(holders)
	return slices.Compact(holders), err
}

// packageFiles holds the files and directories of a package.
type packageFiles []string

// hasOnlyDocs reports whether the package is a metapackage or a transitional one.
func (all packageFiles) hasOnlyDocs() bool {
	return len(all) > 0 && !slices.ContainsFunc(all, func(file string) bool {
		isAboutPackage := func(dir string) bool { return file == dir || host.Beneath(file, dir) || host.Beneath(dir, file) }
		return file != "/." && !slices.ContainsFunc([]string{"/usr/share/doc", "/usr/share/bug", "/usr/share/lintian"}, isAboutPackage)
	})
}

// programs returns the names of the files in directories like /usr/bin.
func (all packageFiles) programs() (names []string) {
	for _, file := range all {
		if dir := path.Base(path.Dir(file)); dir == "bin" || dir == "sbin" {
			names = append(names, path.Base(file))
		}
	}
	return names
}

// adviseRemoval describes the holders of the removed package's programs, with the block that removes them. It returns nil
// if there are none.
func (t *turn) adviseRemoval(holders []string) *port.Remain {
	if len(holders) == 0 {
		return nil
	}
	names := t.withDependents(holders)
	block := fmt.Sprintf(`apt %q { ensure = "absent" }`, names[0])
	if len(names) > 1 {
		block = fmt.Sprintf(`an apt block with name = ["%s"] and ensure = "absent"`, strings.Join(names, `", "`))
	}
	if installMode(t.Set) == purge.Always {
		block += ", also with purge = true"
	}
	return &port.Remain{Name: port.SomeNames(holders), Why: fmt.Sprintf("the programs of %s stay installed. To remove them, add %s", t.Resource, block)}
}

// withDependents returns the packages that depend on the given ones, and then those, in the order of their removal.
func (t *turn) withDependents(names []string) []string {
	graph, gone := t.graph(), map[string]bool{t.Resource: true}
	for more := names; len(more) > 0; {
		for _, name := range more {
			gone[name] = true
		}
		more = slices.Sorted(maps.Keys(graph.Broken(gone)))
		names = slices.Concat(more, names)
	}
	return slices.DeleteFunc(names, func(name string) bool { return !t.isUnmanaged(name) })
}

// warnOfStayingPrograms adds the plan's warning about t.stayingPrograms.
func (t *turn) warnOfStayingPrograms(out *port.Turn) {
	left := t.stayingPrograms
	if left == nil {
		return
	}
	warning := port.Warning{Argument: "ensure", Message: "This leaves " + left.Name + ", so " + left.Why + "."}
	if !slices.Contains(out.Warnings, warning) { // a change is built twice
		out.Warnings = append(out.Warnings, warning)
	}
}
