package dpkg

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
)

// Entries maps "name" or "name:arch" to the package's paragraph in dpkg's status file. golem parses that file itself,
// because dpkg may be half upgraded.
type Entries map[string]string

// ParseEntries parses a status file. native is the host's own architecture.
func ParseEntries(native, status string) Entries {
	all, db := Entries{}, &Database{Native: native}
	for paragraph := range strings.SplitSeq(status, "\n\n") {
		if fields := Fields(paragraph); fields["Package"] != "" {
			all[db.Resource(fields["Package"], fields["Architecture"])] = strings.Trim(paragraph, "\n")
		}
	}
	return all
}

// ReadEntries returns the host's entries, with the updates that an interrupted dpkg had not written to its status file. It also
// returns the files of those updates.
func ReadEntries(h *host.Host, native string) (all Entries, updates []string, err error) {
	status, err := readFile(h, StatusFile)
	if err != nil {
		return nil, nil, err
	}
	names, err := h.ReadDir(UpdatesDir)
	if err != nil {
		return nil, nil, err
	}
	all = ParseEntries(native, status)
	for _, name := range slices.Sorted(slices.Values(names)) {
		updates = append(updates, path.Join(UpdatesDir, name))
		if strings.Trim(name, "0123456789") != "" { // dpkg was still writing it
			continue
		}
		text, err := readFile(h, path.Join(UpdatesDir, name))
		if err != nil {
			return nil, nil, err
		}
		maps.Copy(all, ParseEntries(native, text))
	}
	return all, updates, nil
}

// Package returns the package of an entry. Without an entry, it is not installed.
func (e Entries) Package(resource string) *Package {
	if e[resource] == "" {
		return &Package{State: AbsentState()}
	}
	return newPackage(Fields(e[resource]))
}

// Database returns all packages, without apt's marks.
func (e Entries) Database(native string) *Database {
	db := &Database{Native: native, Packages: make(map[string]*Package, len(e))}
	for resource := range e {
		db.Packages[resource] = e.Package(resource)
	}
	return db
}

// Take replaces a package's entry in e with its entry in the given set, or deletes it if that set has none. A package
// that is on hold (apt-mark hold) stays on hold.
func (e Entries) Take(other Entries, resource string) {
	entry := other[resource]
	if entry == "" {
		delete(e, resource)
		return
	}
	if e.Package(resource).Hold {
		entry = strings.Replace(entry, "\nStatus: install ", "\nStatus: hold ", 1)
	}
	e[resource] = entry
}

// Text returns the status file, in dpkg's order.
func (e Entries) Text() string {
	packages := e.Database("").Packages
	var b strings.Builder
	for _, resource := range slices.SortedFunc(maps.Keys(e), func(x, y string) int {
		return cmp.Or(strings.Compare(packages[x].Name, packages[y].Name), strings.Compare(packages[x].Arch, packages[y].Arch))
	}) {
		b.WriteString(e[resource] + "\n\n")
	}
	return b.String()
}

// OwnerOf returns the package that a file in InfoDir belongs to, or "" for any other path.
func (db *Database) OwnerOf(at string) string {
	if path.Dir(at) != InfoDir {
		return ""
	}
	name, arch, _ := strings.Cut(strings.TrimSuffix(path.Base(at), path.Ext(at)), ":")
	return db.Resource(name, arch)
}

// A Fault is an unmet dependency or a conflict between installed packages.
type Fault struct {
	// Package needs Other, or conflicts with it.
	Package string
	Other   Relation
	Clashes bool
}

// String formats a relation as in a control file.
func (r Relation) String() string {
	if r.Op == "" {
		return r.Name
	}
	return r.Name + " (" + r.Op + " " + r.Version + ")"
}

// Faults lists the dependencies that are not met and the conflicts, sorted by package. Architectures are not compared.
func (db *Database) Faults() (all []Fault) {
	offers := map[string][]*Package{}
	installed := db.Installed()
	for _, resource := range installed {
		p := db.Packages[resource]
		offers[p.Name] = append(offers[p.Name], p)
		for _, provided := range p.Provides {
			offers[provided.Name] = append(offers[provided.Name], p)
		}
	}
	for _, resource := range installed {
		p := db.Packages[resource]
		isMet := func(r Relation) bool {
			return slices.ContainsFunc(offers[r.Name], func(other *Package) bool { return other.Satisfies(r) })
		}
		for _, alternatives := range p.Depends {
			if !slices.ContainsFunc(alternatives, isMet) {
				all = append(all, Fault{Package: resource, Other: alternatives[0]})
			}
		}
		for _, r := range p.Conflicts {
			if slices.ContainsFunc(offers[r.Name], func(other *Package) bool { return other.Name != p.Name && other.Satisfies(r) }) {
				all = append(all, Fault{Package: resource, Other: r, Clashes: true})
			}
		}
	}
	return all
}
