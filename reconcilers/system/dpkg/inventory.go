package dpkg

import (
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
)

// An Inventory holds the packages whose files are on a host, by name. For a multi-arch package, the last entry wins.
type Inventory map[string]*Package

// ReadInventory parses the status file and apt's marks. A host without dpkg has no packages.
func ReadInventory(h *host.Host) (Inventory, error) {
	status, err := readFile(h, StatusFile)
	if err != nil {
		return nil, err
	}
	all := Inventory{}
	for paragraph := range strings.SplitSeq(status, "\n\n") {
		if p := newPackage(Fields(paragraph)); p.Triple != "" && p.HasFiles() {
			all[p.Name] = p
		}
	}
	marks, err := readMarks(h)
	for _, m := range marks {
		if p := all[m.name]; p != nil {
			p.Auto = m.auto
		}
	}
	return all, err
}

// SameStatus reports whether two hosts have the same status file, to the byte.
func SameStatus(a, b *host.Host) (bool, error) {
	one, err := readFile(a, StatusFile)
	if err != nil {
		return false, err
	}
	other, err := readFile(b, StatusFile)
	return one == other, err
}

// Versions returns the version of each package.
func (all Inventory) Versions() map[string]string {
	versions := make(map[string]string, len(all))
	for name, p := range all {
		versions[name] = p.Version
	}
	return versions
}

// Needed finds which of the given packages cannot be removed, and maps each to a remaining package that depends on it. It
// ignores versions and architectures.
func (all Inventory) Needed(going []string) map[string]string {
	providers := NewGraph(all).providers
	needed := map[string]string{}
	stays := func(name string) bool { return needed[name] != "" || !slices.Contains(going, name) }
	queue := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return !stays(name) })
	for ; len(queue) > 0; queue = queue[1:] {
		p := all[queue[0]]
		// The order decides which of several alternatives is kept: Depends are resolved before Pre-Depends.
		for _, alternatives := range slices.Concat(p.Depends[p.preDepends:], p.Depends[:p.preDepends]) {
			var satisfiers []string
			for _, r := range alternatives {
				satisfiers = append(satisfiers, providers[r.Name]...)
			}
			if len(satisfiers) > 0 && !slices.ContainsFunc(satisfiers, stays) {
				needed[satisfiers[0]] = p.Name
				queue = append(queue, satisfiers[0])
			}
		}
	}
	return needed
}

// A Change is a package with its versions before and after; "" where it is not installed.
type Change struct {
	Name string `json:"name"`
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
}

// Changes lists the packages that differ between two states, by name.
func Changes(before, after Inventory) []Change {
	return VersionChanges(before.Versions(), after.Versions())
}

// VersionChanges is like Changes, but takes maps from package name to version.
func VersionChanges(before, after map[string]string) []Change {
	names := maps.Clone(after)
	maps.Copy(names, before)
	var all []Change
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if before[name] != after[name] {
			all = append(all, Change{name, before[name], after[name]})
		}
	}
	return all
}
