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
	Conffiles                      map[string]string `json:",omitempty"` // the content of each configuration file, by path
	// Ships has the content of the package's non-configuration files, by path. The field Files names further paths,
	// which appear in dpkg's file list but are never written.
	Ships map[string]string `json:",omitempty"`
	Files []string          `json:",omitempty"`
	// Postinst runs when the package is configured, Prerm when it is removed, and Postrm when it is purged; see script.go.
	// Makes are additional files that the postinst writes.
	Postinst, Prerm, Postrm         string            `json:",omitempty"`
	Makes                           map[string]string `json:",omitempty"`
	FailsToConfigure, FailsToRemove bool              `json:",omitempty"`
}

func (p *Package) file() string {
	return p.Name + "_" + strings.ReplaceAll(p.Version, ":", "%3a") + "_" + p.Arch + ".deb"
}

// Installed is a package's entry in dpkg's database.
type Installed struct {
	*Package
	Want, Status string
	Auto         bool
	// Shipped has the configuration files' unmodified content, from the installed version.
	Shipped map[string]string `json:",omitempty"`
}

// A Machine simulates dpkg and apt on a file tree.
type Machine struct {
	Root string
	// Step, if set, is called before each part of a transaction. An error stops the transaction there, like a kill.
	Step func(what string) error `json:"-"`

	// Announce, if set, is called before each change to a path. An error prevents the change.
	Announce func(at, author string, isDir bool) error `json:"-"`

	Native string
	// Archive lists the packages that apt can install. The field Next, if set, replaces it at "apt-get update".
	Archive, Next []*Package
	// Packages is dpkg's database, by "name" or "name:arch".
	Packages map[string]*Installed
	// Deny, if set, makes a hook of apt reject every transaction with this message.
	Deny string
	// Near simulates a repository in a local directory, whose package files apt does not copy to its cache.
	Near bool
	// Unreachable makes every download fail.
	Unreachable bool
	Runs        [][]string // the commands so far that change the host

	// Keys counts the keys that scripts have generated.
	Keys int

	author  string // the package whose script runs
	noMarks bool   // extended_states was empty when it was last saved
	status  string // the status file, as it was last saved or read
	// entries maps the text of each stanza ever written to the status file to its package, since golem may restore old stanzas.
	entries map[string]*Installed
}

// New returns a machine on which only dpkg is installed.
func New(root string) *Machine {
	m := &Machine{Root: root, Native: "amd64", Packages: map[string]*Installed{}}
	m.Install(&Package{Name: "dpkg", Version: "1.22", Arch: "amd64", Essential: true}, false)
	return m
}

// Install installs a package directly, to set up a test. It ignores dependencies, and records no command.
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
		panic(err) // writing to the test's own directory must not fail
	}
}

func (m *Machine) path(p string) string { return filepath.Join(m.Root, p) }

// Save writes dpkg's status file and apt's extended_states, which golem reads directly.
func (m *Machine) Save() error {
	var marks strings.Builder
	for _, id := range slices.Sorted(maps.Keys(m.Packages)) {
		if i := m.Packages[id]; i.Auto {
			fmt.Fprintf(&marks, "Package: %s\nArchitecture: %s\nAuto-Installed: 1\n\n", i.Name, m.realArch(i.Package))
		}
	}
	m.noMarks = marks.Len() == 0
	err := errors.Join(m.write("/var/lib/apt/extended_states", marks.String()), m.saveStatus())
	now := time.Now() // set exact times: unlike the real dpkg, the fake can save twice in one tick of the file system's clock
	return errors.Join(err, os.Chtimes(m.path("/var/lib/apt/extended_states"), now, now), os.Chtimes(m.path("/var/lib/dpkg/status"), now, now))
}

// readRestoredMarks rereads extended_states if the fake saved it empty, because golem may have restored a copy since.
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

// stanza returns the package's control fields. It inserts the given lines after the Package field.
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

// readStatus parses dpkg's status file.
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
			all[i.Name] = i // the tests that get here use only the native architecture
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

// id returns a package's name as dpkg and apt print it: with ":arch" only for a foreign architecture.
func (m *Machine) id(p *Package) string {
	if p.Arch == "all" || p.Arch == m.Native {
		return p.Name
	}
	return p.Name + ":" + p.Arch
}

// find converts a package name from a command line to its id.
func (m *Machine) find(name string) string {
	return strings.TrimSuffix(name, ":"+m.Native)
}

// there reports whether the package is fully installed. i may be nil.
func (i *Installed) there() bool { return i != nil && i.Status == "installed" }

// unfinished reports whether dpkg left the package partly installed.
func (i *Installed) unfinished() bool {
	return i.Status == "half-installed" || i.Status == "unpacked" || i.Status == "half-configured"
}

// Print returns the machine's fingerprint: every package's state, and every file outside the databases and caches.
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
			text += " " + i.Version // a removed package's version is ignored: dpkg keeps the last installed version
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

// killed wraps an error from Step. The simulated program stops at once, without saving.
type killed struct{ err error }

func (k killed) Error() string { return k.err.Error() }

// step saves the machine's state, and calls Step, which may interrupt the transaction.
func (m *Machine) step(what string) error {
	if err := m.Save(); err != nil || m.Step == nil {
		return err
	}
	if err := m.Step(what); err != nil {
		return killed{err}
	}
	return nil
}
