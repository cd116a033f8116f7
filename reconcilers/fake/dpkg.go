package fake

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A Package is one version of a package.
type Package struct {
	Name, Version, Arch            string
	Depends, Recommends, Conflicts string            `json:",omitempty"`
	Provides, Replaces             string            `json:",omitempty"`
	Essential                      bool              `json:",omitempty"`
	Conffiles                      map[string]string `json:",omitempty"` // what it ships
	// Ships are its other files, with their content. Files are only listed.
	Ships map[string]string `json:",omitempty"`
	Files []string          `json:",omitempty"`
	// Postinst runs when it is configured, Prerm when it is removed, and Postrm when it is purged; see script.go. Makes are
	// files that its Postinst writes, too.
	Postinst, Prerm, Postrm         string            `json:",omitempty"`
	Makes                           map[string]string `json:",omitempty"`
	FailsToConfigure, FailsToRemove bool              `json:",omitempty"`
}

func (p *Package) file() string {
	return p.Name + "_" + strings.ReplaceAll(p.Version, ":", "%3a") + "_" + p.Arch + ".deb"
}

// An Installed is what dpkg knows of one package on the host.
type Installed struct {
	*Package
	Want, Status string
	Auto         bool
	// Shipped are the configuration files as the version that is there shipped them.
	Shipped map[string]string `json:",omitempty"`
}

// A Machine is a host with dpkg and apt.
type Machine struct {
	Root string
	// Step, where set, is asked before each part of a transaction; an error ends it
	// there, as a kill does.
	Step func(what string) error `json:"-"`

	// Announce, where set, is told of each change of a path before it is made. An error refuses the change.
	Announce func(at, author string, isDir bool) error `json:"-"`

	Native string
	// Archive are the packages that the lists know; Next, where set, takes its place
	// with an update.
	Archive, Next []*Package
	// Packages is what is on the host, by "name" or "name:arch".
	Packages map[string]*Installed
	// Deny, where set, is what apt's hooks refuse with.
	Deny string
	// Near says that the archive is a directory of the host, where apt leaves the package files that it installs.
	Near bool
	// Unreachable says that nothing can be fetched.
	Unreachable bool
	Runs        [][]string // what was run that changes the host

	// Keys counts the keys that scripts have generated.
	Keys int

	author  string // the package whose script runs
	noMarks bool   // the file of marks was last saved empty
	status  string // the status file, as it was last saved or read
	// entries has the package of each entry that was ever saved in the status file.
	entries map[string]*Installed
}

// New makes a machine with dpkg on it and nothing else.
func New(root string) *Machine {
	m := &Machine{Root: root, Native: "amd64", Packages: map[string]*Installed{}}
	m.Install(&Package{Name: "dpkg", Version: "1.22", Arch: "amd64", Essential: true}, false)
	return m
}

// Install puts a package on the host as if somebody had, long before.
func (m *Machine) Install(p *Package, auto bool) {
	m.put(m.id(p), p)
	i := m.Packages[m.id(p)]
	i.Want, i.Status, i.Auto = "install", "installed", auto
	i.Shipped = maps.Clone(p.Conffiles)
	err := m.unpackFiles(m.id(p), p, nil)
	for name, text := range p.Conffiles {
		err = errors.Join(err, m.write(name, text))
	}
	if err := errors.Join(err, m.script(p, p.Postinst)); err != nil {
		panic(err) // a test's own directory
	}
}

func (m *Machine) path(p string) string { return filepath.Join(m.Root, p) }

// Save writes the files of the machine that golem reads.
func (m *Machine) Save() error {
	var marks strings.Builder
	for _, id := range slices.Sorted(maps.Keys(m.Packages)) {
		if i := m.Packages[id]; i.Auto {
			fmt.Fprintf(&marks, "Package: %s\nArchitecture: %s\nAuto-Installed: 1\n\n", i.Name, m.realArch(i.Package))
		}
	}
	m.noMarks = marks.Len() == 0
	err := errors.Join(m.write("/var/lib/apt/extended_states", marks.String()), m.saveStatus())
	now := time.Now() // a file system's clock may tick once for several changes, and the real dpkg takes longer than that
	return errors.Join(err, os.Chtimes(m.path("/var/lib/apt/extended_states"), now, now), os.Chtimes(m.path("/var/lib/dpkg/status"), now, now))
}

// readRestoredMarks takes the marks from apt's file, if the machine left that empty and golem has put a copy back.
func (m *Machine) readRestoredMarks() error {
	if !m.noMarks {
		return nil
	}
	auto, err := m.marksIn(m.path("/var/lib/apt/extended_states"))
	for id, i := range m.Packages {
		i.Auto = i.Auto || auto[id]
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// stanza is what a package says of itself.
func (p *Package) stanza(more string) string {
	text := "Package: " + p.Name + "\n" + more + "Architecture: " + p.Arch + "\nVersion: " + p.Version + "\n"
	for _, field := range [][2]string{{"Depends", p.Depends}, {"Recommends", p.Recommends}, {"Conflicts", p.Conflicts}, {"Provides", p.Provides}, {"Replaces", p.Replaces}} {
		if field[1] != "" {
			text += field[0] + ": " + field[1] + "\n"
		}
	}
	if p.Essential {
		text += "Essential: yes\n"
	}
	return text
}

func fieldsOf(stanza string) map[string]string { return pairs(strings.Split(stanza, "\n"), ": ") }

// readStatus reads packages as a status file has them.
func readStatus(text string) map[string]*Installed {
	all := map[string]*Installed{}
	for _, stanza := range strings.Split(text, "\n\n") {
		f := fieldsOf(stanza)
		i := &Installed{Package: &Package{
			Name: f["Package"], Version: f["Version"], Arch: f["Architecture"], Essential: f["Essential"] == "yes",
			Depends: f["Depends"], Recommends: f["Recommends"], Conflicts: f["Conflicts"], Provides: f["Provides"], Replaces: f["Replaces"],
		}}
		if status := strings.Fields(f["Status"]); len(status) == 3 {
			i.Want, i.Status = status[0], status[2]
		}
		if i.Name != "" {
			all[i.Name] = i // of the native architecture, as everything in tests of this
		}
	}
	return all
}

func (m *Machine) realArch(p *Package) string {
	if p.Arch == "all" {
		return m.Native
	}
	return p.Arch
}

// id is how dpkg and apt call a package here.
func (m *Machine) id(p *Package) string {
	if p.Arch == "all" || p.Arch == m.Native {
		return p.Name
	}
	return p.Name + ":" + p.Arch
}

// find is the id that a name given on a command line means.
func (m *Machine) find(name string) string {
	return strings.TrimSuffix(name, ":"+m.Native)
}

// there says that a package is unpacked and configured.
func (i *Installed) there() bool { return i != nil && i.Status == "installed" }

// unfinished says that dpkg left a package half done.
func (i *Installed) unfinished() bool {
	return i.Status == "half-installed" || i.Status == "unpacked" || i.Status == "half-configured"
}

// Print is the machine's fingerprint: every package's state, and every file that is not
// dpkg's own.
func (m *Machine) Print() (map[string]string, error) {
	if err := m.readRestored(); err != nil {
		return nil, err
	}
	prints := map[string]string{}
	for id, i := range m.Packages {
		if i.Status == "not-installed" && i.Want != "hold" {
			continue
		}
		text := i.Want + " " + i.Status
		if i.Status != "not-installed" && i.Status != "config-files" {
			text += " " + i.Version // of what is gone, dpkg keeps the last
		}
		if i.there() && i.Auto {
			text += " auto"
		}
		prints["package "+id] = text
	}
	err := filepath.WalkDir(m.Root, func(p string, e fs.DirEntry, err error) error {
		name := strings.TrimPrefix(p, m.Root)
		switch {
		case err != nil:
			return err
		case name == "/var/lib/dpkg" || name == "/var/lib/apt" || name == "/var/cache":
			return fs.SkipDir
		case e.Type().IsRegular():
			data, err := os.ReadFile(p)
			prints[name] = string(data)
			return err
		}
		return nil
	})
	if diversions, more := m.lines(DiversionsFile); len(diversions) > 0 {
		prints[DiversionsFile], err = joinLines(diversions), errors.Join(err, more)
	}
	return prints, err
}

// A killed error is Step's: the program dies where it is.
type killed struct{ err error }

func (k killed) Error() string { return k.err.Error() }

// step saves the machine as it is and asks whether to go on.
func (m *Machine) step(what string) error {
	if err := m.Save(); err != nil || m.Step == nil {
		return err
	}
	if err := m.Step(what); err != nil {
		return killed{err}
	}
	return nil
}
