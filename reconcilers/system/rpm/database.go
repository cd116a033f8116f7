// Package rpm reads rpm's database. No other package parses it.
//
// database.go finds the database without running a program, also in a file tree. packages.go and files.go ask the host's rpm.
// paths.go classifies the database's files. The package changes nothing on a host, except that Lock creates rpm's lock file.
package rpm

import (
	"context"
	"errors"
	"path"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// Dirs are the places of the database: since Enterprise Linux 10, and before. One may be a link to the other.
var Dirs = []string{"/usr/lib/sysimage/rpm", "/var/lib/rpm"}

// mainFiles name the file with the packages' headers: in SQLite, in rpm's own format, and in Berkeley DB.
var mainFiles = []string{"rpmdb.sqlite", "Packages.db", "Packages"}

// Database returns the real path of the database's main file. It returns "" unless rpm manages the host, so also for a Debian
// that has the program rpm.
func Database(h *host.Host) string {
	w := port.NewWorld(h, nil)
	defer w.Close()
	if realFile(w, dpkg.StatusFile) != "" {
		return ""
	}
	for _, dir := range Dirs {
		for _, name := range mainFiles {
			if file := realFile(w, path.Join(dir, name)); file != "" {
				return file
			}
		}
	}
	return ""
}

// realFile returns the real path of a file, or "" if the file is missing, empty or out of the user's reach.
func realFile(w *port.World, file string) string {
	at, err := w.Resolve(file, true)
	if err != nil {
		return ""
	}
	if n, err := w.Lstat(at.Real); err != nil || n.Type != host.File || n.Size == 0 {
		return ""
	}
	return at.Real
}

// Manages reports whether the host's packages are rpm's.
func Manages(h *host.Host) bool { return Database(h) != "" }

// A Stamp differs after each change of the database, but not after a query. Stamps can be compared with ==.
type Stamp [2]struct {
	ino         uint64
	size, mtime int64
}

// StampOf returns the database's stamp, or the zero value unless rpm manages the host.
func StampOf(h *host.Host) (s Stamp, err error) {
	database := Database(h)
	if database == "" {
		return s, nil
	}
	// SQLite's log has content while rpm works, and after a kill. Each query changes its ctime, so no trace may record it.
	for i, file := range []string{database, database + LogSuffix} {
		var st unix.Stat_t
		err := unix.Fstatat(h.Rootfd, host.Relative(file), &st, unix.AT_SYMLINK_NOFOLLOW)
		if err != nil && !host.NoDir(err) {
			return Stamp{}, host.Wrap(err, "read", file)
		}
		if st.Size > 0 {
			s[i].ino, s[i].size, s[i].mtime = st.Ino, st.Size, st.Mtim.Nano()
		}
	}
	return s, nil
}

var errTree = errors.New("read rpm's database: rpm does not run in a file tree")

// query returns a record in the given format for all installed packages, or for those whose names match the patterns.
// toldBy becomes Command.ToldBy.
func query(ctx context.Context, h *host.Host, format string, toldBy, patterns []string) (string, error) {
	if !h.Booted {
		return "", errTree
	}
	// Checking each header's signature would take most of the time.
	argv := append([]string{"rpm", "--query", "--all", "--nosignature", "--nodigest", "--queryformat", format, "--"}, patterns...)
	out, err := h.Do(ctx, host.Command{Argv: argv, Timeout: time.Minute, ToldBy: toldBy})
	return string(out.Stdout), err
}
