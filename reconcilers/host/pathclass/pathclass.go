// Package pathclass classifies a path by its name, for example as a log, a cache or a tool's file. It never reads the host.
package pathclass

import (
	"path"
	"slices"
	"strings"
	"sync"

	"golem/reconcilers/host"
)

// A Class is a bit set of path categories. A path can be in several.
type Class uint

const (
	Cache         Class = 1 << iota // its program can recreate it
	Log                             // the host's logs
	Temp                            // temporary files
	KeepsNoUser                     // owning files here does not block the removal of a user or group
	ToolOwned                       // maintained by dpkg, apt or their helpers; the undo of a package never restores it
	ToolNotes                       // the bookkeeping of helpers that package scripts call; never user data
	ToolWritten                     // written as a whole by a tool like dpkg, debconf or PAM; never merged by line
	PackageState                    // the state that dpkg and its helpers keep of all packages
	Scrap                           // a lock or cache that a tool recreates; ignored when recording a command's changes
	NotLive                         // apt's cache and journald's files; ignored when recording changes on the live host
	AptOutput                       // apt's and dpkg's logs and cache; ignored when recording a command that ran dpkg
	SystemRuntime                   // the runtime files of systemd and its helpers; no undo removes them
	LibraryCache                    // made by ldconfig
	AccountBackup                   // a backup like /etc/passwd-; golem records a command's changes only to its owner and mode
)

// A row assigns classes to paths, and to everything below them.
type row struct {
	class Class
	paths []string
}

var table = sync.OnceValue(func() []row {
	return []row{
		{Cache, []string{"/run", "/var/lib/apt/lists"}},
		{Cache | KeepsNoUser, []string{"/var/cache"}},
		{Log | KeepsNoUser, []string{"/var/log"}},
		{SystemRuntime, join("/run/", "systemd udev dbus user log credentials", "")},
		{Temp, []string{"/tmp", "/var/tmp"}},
		{ToolOwned | ToolNotes | PackageState, []string{"/var/lib/dpkg"}},
		{ToolOwned | PackageState, []string{"/etc/alternatives"}},
		{ToolNotes | PackageState, []string{"/var/lib/ucf"}},
		{ToolNotes, []string{"/var/lib/systemd", "/var/lib/pam"}},
		{ToolWritten, append(join("/var/lib/dpkg/", "alternatives triggers available arch", ""), "/var/cache/debconf", "/var/lib/pam")},
		{ToolWritten, join("/var/lib/ucf/", "hashfile registry", "")},
		{ToolWritten, join("/etc/pam.d/common-", "account auth password session session-noninteractive", "")},
		{ToolWritten, []string{"/usr/lib/locale/locale-archive"}},
		{PackageState, []string{"/var/lib/systemd/deb-systemd-helper-enabled"}},
		{ToolOwned | LibraryCache, []string{"/etc/ld.so.cache", "/var/cache/ldconfig"}},
		{ToolOwned | NotLive | AptOutput, []string{"/var/cache/apt"}},
		{ToolOwned | NotLive, []string{"/var/log/journal"}},
		{ToolOwned | AptOutput, []string{"/var/log/apt", "/var/log/dpkg.log", "/var/log/alternatives.log"}},
		{ToolOwned, []string{"/var/lib/apt", "/var/cache/debconf", "/etc/ld.so.cache~", "/run/utmp"}},
		{ToolOwned, join("/var/log/", "lastlog faillog tallylog wtmp btmp", "")},
		{ToolOwned, join("/var/lib/ucf/", "hashfile registry", ".0 .1 .2 .3 .4 .5 .6 .7")},
		{ToolOwned, join("/etc/", accountFiles, "+ .lock")},
		{ToolOwned | AccountBackup, join("/etc/", accountFiles, "-")},
		{ToolOwned | Scrap, []string{"/etc/.pwd.lock", "/run/systemd"}},
		{Scrap, []string{"/var/cache/man", "/var/cache/debconf/tmp.ci", "/var/log/apt/eipp.log.xz"}},
		{Scrap, join("/var/cache/apt/", "pkgcache.bin srcpkgcache.bin archives/lock archives/partial", "")},
		{Scrap, join("/var/lib/apt/lists/", "lock partial auxfiles", "")},
		{Scrap, join("/var/lib/dpkg/", "lock lock-frontend triggers/Lock", "")},
		{Scrap, join("/run/", "user log credentials sudo", "")},
	}
})

const accountFiles = "passwd group shadow gshadow subuid subgid"

// join returns dir+name+suffix for every combination of the space-separated names and suffixes.
func join(dir, names, suffixes string) (paths []string) {
	for name := range strings.SplitSeq(names, " ") {
		for suffix := range strings.SplitSeq(suffixes, " ") {
			paths = append(paths, dir+name+suffix)
		}
	}
	return paths
}

// Has reports whether a path, or one of its parents, is in any of the categories in c.
func (c Class) Has(at string) bool {
	holds := func(top string) bool { return at == top || host.Beneath(at, top) }
	return slices.ContainsFunc(table(), func(r row) bool { return r.class&c != 0 && slices.ContainsFunc(r.paths, holds) })
}

// Paths lists the table's paths that are in any of the categories in c.
func (c Class) Paths() (paths []string) {
	for _, r := range table() {
		if r.class&c != 0 {
			paths = append(paths, r.paths...)
		}
	}
	return paths
}

// IsEtcHistory reports whether a path belongs to etckeeper's repository. Undoing a package never touches such a path,
// whichever program wrote it, because later commits build on earlier commits.
func IsEtcHistory(at string) bool {
	rest, isInEtc := strings.CutPrefix(at, "/etc/")
	top, _, _ := strings.Cut(rest, "/")
	return isInEtc && slices.Contains([]string{".git", ".hg", ".bzr", "_darcs", ".etckeeper"}, top)
}

// HasElement reports whether any element of a path is in names.
func HasElement(at string, names ...string) bool {
	for name := range strings.SplitSeq(at, "/") {
		if slices.Contains(names, name) {
			return true
		}
	}
	return false
}

// IsLog reports whether a path is a log. A numbered file like 000003.log is not: it is a database's write-ahead log.
func IsLog(at string) bool {
	if Log.Has(at) {
		return true
	}
	name := path.Base(at)
	stem, _, _ := strings.Cut(name, ".")
	if strings.Trim(stem, "0123456789") == "" {
		return false
	}
	return strings.HasSuffix(name, ".log") || strings.Contains(name, ".log.") || HasElement(path.Dir(at), "_logs")
}

// DumpsDir is where dbconfig-common dumps a package's database before it migrates it. No program can recreate those files.
const DumpsDir = "/var/cache/dbconfig-common/backups"

// IsCache reports whether a path is a cache or a runtime file, which its program can recreate.
func IsCache(at string) bool {
	if host.Beneath(at, DumpsDir) {
		return false
	}
	return Cache.Has(at) || HasElement(at, ".cache", "_cacache", "__pycache__") ||
		slices.Contains([]string{".pyc", ".pid", ".sock"}, path.Ext(at))
}

// IsPassing reports whether a path is disposable: a log, a cache or a temporary file.
func IsPassing(at string) bool { return IsLog(at) || IsCache(at) || Temp.Has(at) }
