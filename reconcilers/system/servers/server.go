// Package servers has all the plain facts that golem knows of particular servers. Each server has one file with one [Server].
//
//   - server.go has the description and the list of all servers.
//   - load.go says which action loads which setting, and at what cost. judge.go applies those rules to a [Change].
//   - configtest.go describes the test of its configuration, and data.go its data.
//   - setting.go has the settings of a server, and syntax.go reads them from a text.
//
// e2e/reloads proves each description on the real program. CONTRIBUTING.md says how to add a server.
package servers

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/system/settle"
)

// A Server describes one program. A list is a string with spaces between its items, which are globs.
type Server struct {
	Name string // as the manual writes it
	// Units has the names of its services, without an instance or a suffix. The first one is Debian's.
	Units string
	// Packages bring the unit. It defaults to Units.
	Packages string
	// ProgramPackages have the program itself, if their names do not say that they have a server. A plan names such a dependency.
	ProgramPackages string
	// Processes has the names of its processes, without wildcards. Only Data.Marks and Caches need them.
	Processes string

	// Settings has the files that the server reads without an include line, in its order. VERSION is the number in the unit's name.
	Settings string
	// RelativeTo has the directories in which a relative path begins. It defaults to that of the first of Settings.
	RelativeTo string
	// Loads matches a line of the settings whose paths the server reads together with the settings, like a zone's file.
	Loads Pattern
	// HasSemicolonComments is true if a line that begins with ";" is a comment, like one with "#".
	HasSemicolonComments bool
	// ReadsAsUser is true if the server gives up root by itself before it reads its settings.
	ReadsAsUser bool
	// ReadsCertificatesPerClient is true if a new certificate needs no load.
	ReadsCertificatesPerClient bool

	Load  Load
	Log   Log
	Tests []ConfigTest
	Data  Data
	// Caches reports whether one of the server's processes may answer requests from a cache.
	Caches func(proc.Process) bool
	// AtRest lets the server's watch end once it has settled. Each needs mistakes in e2e/servers that the early end must not miss.
	AtRest settle.Server
}

// A Pattern returns a regular expression, which it compiles on first use.
type Pattern = func() *regexp.Regexp

// A Log has the ways in which a server declines a reload and keeps running, although systemd reports success.
type Log struct {
	// Refuses matches an error after which the server runs without its new configuration, and Skips one after which it runs
	// without a part of that, like a port. Both see a line in lower case, and without its paths. journalctl gets them too,
	// so they must have no capitals.
	Refuses, Skips Pattern
	// ClosedFile is a log that the server does not keep open. It has the lines about clients too, so only refusals are read.
	ClosedFile string
}

var all []*Server

// Add puts a server into the list while the program starts. Each description calls it, so that a new server needs no line in another file.
// A description is a variable of its own, which the linker lays out. A literal in this call would be allocated at each start.
func Add(s *Server) *Server {
	all = append(all, s)
	return s
}

// All returns the servers in the order of their files' names.
func All() []*Server { return all }

// OfUnit returns the description of a service. That of an unknown server is empty.
func OfUnit(unit string) *Server {
	name, _, _ := strings.Cut(strings.TrimSuffix(unit, ".service"), "@")
	if s := find(func(s *Server) bool { return hasWord(s.Units, name) }); s != nil {
		return s
	}
	return cmp.Or(find(func(s *Server) bool { return matchesAny(s.Units, name) }), &Server{})
}

// OfProcess returns the server that has processes with a name, or nil.
func OfProcess(name string) *Server {
	return find(func(s *Server) bool { return hasWord(s.Processes, name) })
}

// HasProgram reports whether a package has the program of a server that takes connections.
func HasProgram(pkg string) bool {
	return find(func(s *Server) bool { return matchesAny(s.ProgramPackages, pkg) }) != nil
}

func find(isWanted func(*Server) bool) *Server {
	if at := slices.IndexFunc(all, isWanted); at >= 0 {
		return all[at]
	}
	return nil
}

func hasWord(list, word string) bool {
	return strings.Contains(list, word) && slices.Contains(strings.Fields(list), word)
}

func matchesAny(globs, name string) bool {
	for glob := range strings.FieldsSeq(globs) {
		if matches, _ := path.Match(glob, name); matches { // a test holds that each glob is valid
			return true
		}
	}
	return false
}

// ComesWith reports whether a package brings the server's unit.
func (s *Server) ComesWith(pkg string) bool { return matchesAny(cmp.Or(s.Packages, s.Units), pkg) }

var versionNumber = pattern.Of(`\d+\.\d+`)

// UnitFor returns the service that reads one of the server's files on Debian.
func (s *Server) UnitFor(file string) string {
	first, _, _ := strings.Cut(s.Units, " ")
	return strings.Replace(first, "*", versionNumber().FindString(file), 1) + ".service"
}

// SettingsOf returns the globs of the server's settings. versioned is a unit or a path with the server's version in its name.
func (s *Server) SettingsOf(versioned string) []string {
	if !strings.Contains(s.Settings, "VERSION") {
		return strings.Fields(s.Settings)
	}
	return strings.Fields(strings.ReplaceAll(s.Settings, "VERSION", versionNumber().FindString(versioned)))
}
