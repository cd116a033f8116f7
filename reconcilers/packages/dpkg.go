package packages

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A Package is what dpkg and apt's lists know of one version of a package.
type Package struct {
	State
	Name      string
	arch      string
	Essential bool
	Priority  string // required, important, standard, optional or extra
	Provides  []Relation
	// Depends lists what the package cannot do without.
	Depends, Recommends, suggests [][]Relation
	Conffiles                     []Conffile
	// Dropped lists the Conffiles that the package no longer ships, and that dpkg removes in an upgrade.
	Dropped []string
}

// A Conffile is a configuration file that dpkg watches, with the MD5 sum that the package
// shipped it with.
type Conffile struct{ Path, MD5 string }

// A Database is what dpkg knows of all packages. Read makes one.
type Database struct {
	native string // the host's own architecture
	// Packages are all that dpkg has heard of, by name, and for a foreign architecture by
	// "name:arch". The journal calls this a resource.
	Packages map[string]*Package
}

const dpkgTimeout = time.Minute

var dpkgFields = []string{
	"Package", "Architecture", "Version", "Status", "Essential", "Protected", "Provides", "Pre-Depends", "Depends", "Recommends", "Suggests",
	"Conffiles", "Priority",
}

// These end a field and a package in the answer of dpkg-query. A newline cannot: the field
// Conffiles has several lines.
const (
	fieldEnd  = "\x1f"
	recordEnd = "\x1e"
)

// readDpkg reads all packages, and apt's marks.
func readDpkg(ctx context.Context, h *host.Host) (*Database, error) {
	all, err := kept(h, "dpkg's packages", toldToDpkg, func() ([]Package, error) { return askDpkg(ctx, h) })
	if err != nil {
		return nil, err
	}
	db := &Database{Packages: map[string]*Package{}}
	if at := slices.IndexFunc(all, func(p Package) bool { return p.Name == "dpkg" }); at >= 0 {
		db.native = all[at].arch // dpkg itself always has the host's own architecture
	}
	if db.native == "" {
		return nil, host.ErrText("look at the packages: dpkg does not know itself, so that the host's architecture is not known")
	}
	for _, p := range all {
		db.Packages[db.Resource(p.Name, p.arch)] = &p
	}
	return db, db.readMarks(h)
}

// askDpkg asks dpkg about all packages at once.
func askDpkg(ctx context.Context, h *host.Host) ([]Package, error) {
	format := "${" + strings.Join(dpkgFields, "}"+fieldEnd+"${") + "}" + recordEnd
	out, err := h.Do(ctx, host.Command{
		Argv: []string{"dpkg-query", "-W", "-f", format}, Timeout: dpkgTimeout, ToldBy: toldToDpkg,
	})
	if errors.Is(err, exec.ErrNotFound) {
		return nil, host.ErrText("look at the packages: there is no dpkg here; a package needs a live Debian host")
	}
	if err != nil {
		return nil, fmt.Errorf("look at the packages: %w", err)
	}
	var all []Package
	for _, line := range strings.Split(strings.TrimSuffix(string(out.Stdout), recordEnd), recordEnd) {
		fields := strings.Split(line, fieldEnd)
		if len(fields) != len(dpkgFields) {
			return nil, fmt.Errorf("look at the packages: dpkg-query answered %q", line)
		}
		field := func(name string) string { return fields[slices.Index(dpkgFields, name)] }
		p := newPackage(field)
		p.State = readState(field("Status"), field("Version"))
		all = append(all, *p)
	}
	return all, nil
}

// newPackage reads a package's control fields, all but its state.
func newPackage(field func(name string) string) *Package {
	p := &Package{
		Name: field("Package"), arch: field("Architecture"), Priority: field("Priority"),
		Essential:  field("Essential") == "yes" || field("Protected") == "yes",
		Provides:   slices.Concat(parseRelations(field("Provides"))...),
		Depends:    append(parseRelations(field("Pre-Depends")), parseRelations(field("Depends"))...),
		Recommends: parseRelations(field("Recommends")), suggests: parseRelations(field("Suggests")),
	}
	for _, line := range strings.Split(field("Conffiles"), "\n") {
		if part := strings.Fields(line); len(part) >= 2 && part[len(part)-1] != "obsolete" {
			p.Conffiles = append(p.Conffiles, Conffile{part[0], part[1]})
			if part[len(part)-1] == "remove-on-upgrade" {
				p.Dropped = append(p.Dropped, part[0])
			}
		}
	}
	return p
}

// readState reads dpkg's status of a package: what is wanted, the error flag, and the status.
func readState(triple, version string) State {
	s := State{Triple: triple, Version: version}
	word := strings.Fields(triple)
	if len(word) != 3 {
		return s
	}
	want, flag := word[0], word[1]
	s.Status, s.Hold = word[2], want == "hold"
	if s.Status == "triggers-awaited" || s.Status == "triggers-pending" {
		s.Status = installed // only what other packages asked of it, or it of them, is still to be done
	}
	switch {
	case s.Status == installed && flag != "ok":
		s.Status = flag // it is installed, and has to be reinstalled
	case s.Status == installed && want != "install" && want != "hold":
		s.Status = leaving
	case s.Status == notInstalled:
		s.Version = ""
	}
	return s
}

const extendedStates = "/var/lib/apt/extended_states"

// readMarks reads which packages apt installed only because others need them.
func (db *Database) readMarks(h *host.Host) error {
	text, err := readFile(h, extendedStates)
	name, arch := "", ""
	for line := range strings.Lines(text) {
		field, value, _ := strings.Cut(line, ":")
		switch value = strings.TrimSpace(value); field {
		case "Package":
			name, arch = value, ""
		case "Architecture":
			arch = value
		case "Auto-Installed":
			if p := db.Packages[db.Resource(name, arch)]; p != nil && value == "1" && p.Installed() {
				p.Auto = true
			}
		}
	}
	return err
}

// Resource returns the name that the journal and apt have for a package.
func (db *Database) Resource(name, arch string) string {
	if arch == "" || arch == "all" || arch == db.native {
		return name
	}
	return name + ":" + arch
}

// split is the reverse of Resource.
func (db *Database) split(resource string) (name, arch string) {
	name, arch, foreign := strings.Cut(resource, ":")
	if !foreign {
		arch = db.native
	}
	return name, arch
}

// named returns the package that has the very name which a glyph says.
func (db *Database) named(g *scrolls.Glyph) string {
	name, arch, _ := strings.Cut(port.Str(g.Attrs, "name"), ":")
	return db.Resource(name, arch)
}

// provides says whether a package on the host provides the name which a glyph says.
func (db *Database) provides(resource string, g *scrolls.Glyph) bool {
	name, _, _ := strings.Cut(port.Str(g.Attrs, "name"), ":")
	p := db.Packages[resource]
	return p != nil && slices.ContainsFunc(p.Provides, func(r Relation) bool { return r.Name == name })
}

// state returns a package's state. One that dpkg has never heard of is not installed.
func (db *Database) state(resource string) State {
	if p := db.Packages[resource]; p != nil {
		return p.State
	}
	return absentState()
}

// installed lists the packages that are installed.
func (db *Database) installed() []string {
	var all []string
	for resource, p := range db.Packages {
		if p.Installed() {
			all = append(all, resource)
		}
	}
	slices.Sort(all)
	return all
}

// unfinished lists the packages that are half done.
func (db *Database) unfinished() []string {
	var bad []string
	for resource, p := range db.Packages {
		if p.unfinished() {
			bad = append(bad, resource+" ("+p.Triple+")")
		}
	}
	slices.Sort(bad)
	return bad
}

// An UnfinishedError says that dpkg left packages half done. Nothing can be installed or
// removed before that is repaired.
type UnfinishedError struct{ Packages []string }

func (e *UnfinishedError) Error() string {
	return "dpkg has left packages half done: " + strings.Join(e.Packages, ", ")
}

// Hint says how to repair them.
func (*UnfinishedError) Hint() string {
	return "finish them first with: dpkg --configure -a (and, if that is not enough: apt-get --fix-broken install), or remove them with apt-get remove"
}
