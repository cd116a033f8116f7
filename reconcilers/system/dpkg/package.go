package dpkg

import (
	"slices"
	"strings"
)

// A Package is one version of a package, as dpkg or apt's lists describe it.
type Package struct {
	State
	Name      string
	Arch      string
	Essential bool
	Priority  string // required, important, standard, optional or extra
	Provides  []Relation
	// Replaces and Conflicts (which includes Breaks) are set only if the package was parsed from a file. Query omits them.
	Replaces, Conflicts []Relation
	// Depends holds the Pre-Depends, then the Depends. In all three fields, each entry is a list of alternatives.
	Depends, Recommends, Suggests [][]Relation
	preDepends                    int // how many of Depends are Pre-Depends
	Conffiles                     []Conffile
	// Dropped lists the Conffiles that the package no longer ships, and that dpkg removes in an upgrade.
	Dropped []string
}

// A Conffile is a configuration file that dpkg watches, with the MD5 sum that the package shipped it with.
type Conffile struct{ Path, MD5 string }

// Fields parses one paragraph of a control file. Only Conffiles keeps its continuation lines.
func Fields(paragraph string) map[string]string {
	fields, last := map[string]string{}, ""
	for line := range strings.SplitSeq(paragraph, "\n") {
		name, value, isField := strings.Cut(line, ":")
		switch {
		case strings.HasPrefix(line, " "):
			if last == "Conffiles" {
				fields[last] += "\n" + line
			}
		case isField:
			fields[name], last = strings.TrimSpace(value), name
		}
	}
	return fields
}

// ParsePackage parses the control fields of a package, and returns it as if it were installed.
func ParsePackage(paragraph string) *Package {
	fields := Fields(paragraph)
	p := newPackage(fields)
	p.State = InstalledState(fields["Version"])
	return p
}

func newPackage(fields map[string]string) *Package {
	preDepends := parseRelations(fields["Pre-Depends"])
	p := &Package{
		State:      parseState(fields["Status"], fields["Version"]),
		Name:       fields["Package"],
		Arch:       fields["Architecture"],
		Essential:  fields["Essential"] == "yes" || fields["Protected"] == "yes" || fields["Important"] == "yes",
		Priority:   fields["Priority"],
		Provides:   slices.Concat(parseRelations(fields["Provides"])...),
		Replaces:   slices.Concat(parseRelations(fields["Replaces"])...),
		Conflicts:  slices.Concat(parseRelations(fields["Conflicts"] + "," + fields["Breaks"])...),
		Depends:    append(preDepends, parseRelations(fields["Depends"])...),
		Recommends: parseRelations(fields["Recommends"]),
		Suggests:   parseRelations(fields["Suggests"]),
		preDepends: len(preDepends),
	}
	for line := range strings.SplitSeq(fields["Conffiles"], "\n") {
		words := strings.Fields(line) // the path, the sum, and flags
		if len(words) < 2 || words[len(words)-1] == "obsolete" {
			continue
		}
		p.Conffiles = append(p.Conffiles, Conffile{words[0], words[1]})
		if words[len(words)-1] == "remove-on-upgrade" {
			p.Dropped = append(p.Dropped, words[0])
		}
	}
	return p
}

// ConffilePaths returns the paths of the package's configuration files; none for a nil package.
func (p *Package) ConffilePaths() []string {
	if p == nil {
		return nil
	}
	var paths []string
	for _, c := range p.Conffiles {
		paths = append(paths, c.Path)
	}
	return paths
}

// Mentions returns all dependencies, recommendations and suggestions of the package.
func (p *Package) Mentions() [][]Relation { return slices.Concat(p.Depends, p.Recommends, p.Suggests) }
