package dpkg

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
)

// A Database holds all packages that dpkg knows, with apt's auto/manual marks.
type Database struct {
	Native string // the host's own architecture
	// Packages are keyed by name, and for a foreign architecture by "name:arch". The journal calls this a resource.
	Packages map[string]*Package
}

// QueryInputs are the files and directories that the result of Query depends on.
var QueryInputs = []string{StatusFile, UpdatesDir, archFile}

var queryFields = []string{
	"Package", "Architecture", "Version", "Status", "Essential", "Protected", "Important", "Provides",
	"Pre-Depends", "Depends", "Recommends", "Suggests", "Conffiles", "Priority",
}

// Query asks dpkg-query about all packages.
func Query(ctx context.Context, h *host.Host) ([]Package, error) {
	const fieldEnd, recordEnd = "\x1f", "\x1e" // not a newline, because Conffiles has several lines
	format := "${" + strings.Join(queryFields, "}"+fieldEnd+"${") + "}" + recordEnd
	argv := []string{"dpkg-query", "-W", "-f", format}
	out, err := h.Do(ctx, host.Command{Argv: argv, Timeout: time.Minute, ToldBy: QueryInputs})
	if errors.Is(err, exec.ErrNotFound) {
		return nil, host.ErrText("look at the packages: there is no dpkg here; a package needs a live Debian host")
	}
	if err != nil {
		return nil, fmt.Errorf("look at the packages: %w", err)
	}
	var all []Package
	fields := map[string]string{}
	for record := range strings.SplitSeq(strings.TrimSuffix(string(out.Stdout), recordEnd), recordEnd) {
		values := strings.Split(record, fieldEnd)
		if len(values) != len(queryFields) {
			return nil, fmt.Errorf("look at the packages: dpkg-query answered %q", record)
		}
		for i, name := range queryFields {
			fields[name] = values[i]
		}
		all = append(all, *newPackage(fields))
	}
	return all, nil
}

// NewDatabase copies the packages that Query returned, and adds apt's marks.
func NewDatabase(h *host.Host, all []Package) (*Database, error) {
	db := &Database{Packages: map[string]*Package{}}
	if at := slices.IndexFunc(all, func(p Package) bool { return p.Name == "dpkg" }); at >= 0 {
		db.Native = all[at].Arch // dpkg itself always has the host's own architecture
	}
	if db.Native == "" {
		return nil, host.ErrText("look at the packages: dpkg does not know itself, so that the host's architecture is not known")
	}
	for _, p := range all {
		db.Packages[db.Resource(p.Name, p.Arch)] = &p
	}
	marks, err := readMarks(h)
	for _, m := range marks {
		if p := db.Packages[db.Resource(m.name, m.arch)]; p != nil && m.auto && p.Installed() {
			p.Auto = true
		}
	}
	return db, err
}

// A mark is an entry in apt's list of automatically installed packages.
type mark struct {
	name, arch string
	auto       bool
}

func readMarks(h *host.Host) ([]mark, error) {
	text, err := readFile(h, MarksFile)
	var all []mark
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		fields := Fields(paragraph)
		all = append(all, mark{fields["Package"], fields["Architecture"], fields["Auto-Installed"] == "1"})
	}
	return all, err
}

// Resource returns the name of a package in the journal and in apt: "name", or "name:arch" for a foreign architecture.
func (db *Database) Resource(name, arch string) string {
	if arch == "" || arch == "all" || arch == db.Native {
		return name
	}
	return name + ":" + arch
}

// Split parses "name" or "name:arch" into a package's name and architecture.
func (db *Database) Split(resource string) (name, arch string) {
	name, arch, foreign := strings.Cut(resource, ":")
	if !foreign {
		arch = db.Native
	}
	return name, arch
}

// State returns a package's state. A package that dpkg does not know is not installed.
func (db *Database) State(resource string) State {
	if p := db.Packages[resource]; p != nil {
		return p.State
	}
	return AbsentState()
}

// Installed lists the installed packages, sorted.
func (db *Database) Installed() []string {
	var all []string
	for resource, p := range db.Packages {
		if p.Installed() {
			all = append(all, resource)
		}
	}
	slices.Sort(all)
	return all
}

// Unfinished lists the packages that dpkg left half installed or unconfigured, sorted, each with its status in parentheses.
func (db *Database) Unfinished() []string {
	var all []string
	for resource, p := range db.Packages {
		if p.Unfinished() {
			all = append(all, resource+" ("+p.Triple+")")
		}
	}
	slices.Sort(all)
	return all
}
