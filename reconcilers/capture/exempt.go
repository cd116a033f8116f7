package capture

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/dpkg"
)

// scraps are the locks, backups and caches that tools make anew whenever they run. They are nobody's change.
var scraps = []string{
	"/etc/.pwd.lock", "/etc/passwd-", "/etc/group-", "/etc/shadow-", "/etc/gshadow-", "/etc/subuid-", "/etc/subgid-",
	"/var/cache/man", "/var/cache/apt/pkgcache.bin", "/var/cache/apt/srcpkgcache.bin", "/var/cache/apt/archives/lock", "/var/cache/apt/archives/partial",
	"/var/lib/apt/lists/lock", "/var/lib/apt/lists/partial", "/var/lib/apt/lists/auxfiles", "/var/log/apt/eipp.log.xz",
	dpkg.Dir + "/lock", dpkg.Dir + "/lock-frontend", dpkg.Dir + "/triggers/Lock", "/var/cache/debconf/tmp.ci",
	"/run/systemd", "/run/user", "/run/log", "/run/credentials", "/run/sudo",
}

// isLibraryCache reports whether ldconfig makes a path.
func isLibraryCache(at string) bool {
	return changeset.Within(at, "/etc/ld.so.cache", "/var/cache/ldconfig")
}

// isNobodys reports whether a change is no part of a command's set. packages says that the command ran dpkg.
func isNobodys(at string, before, after host.Node, packages bool) bool {
	switch {
	case changeset.Within(at, scraps...), isLibraryCache(at), isAppendedLog(at, before, after):
		return true
	case changeset.Within(at, dpkg.Dir, "/var/cache/debconf") && strings.HasSuffix(at, "-old"):
		return true
	case packages && (changeset.Within(at, "/var/cache/apt") || changeset.Within(at, "/var/log/apt") || slices.Contains(packageLogs, at)):
		return true
	}
	return changeset.Within(at, "/run") && (before.Type != host.Absent || after.Type != host.Dir) // only new directories are made
}

// isAppendedLog reports whether a command only wrote to one of the host's logs.
func isAppendedLog(at string, before, after host.Node) bool {
	after.Mtime = before.Mtime
	return changeset.Within(at, "/var/log") && before.Type == host.File && after.Type == host.File && host.MetaDiffers(before, after) == "" &&
		after.Size >= before.Size
}

// counts reports whether a change is one of the command's. One that cannot be put in place is an error.
func (c *comparison) counts(i int, rel, at string, before, after host.Node) (bool, error) {
	switch {
	case isNobodys(at, before, after, c.out.Packages != nil):
		c.out.Libraries = c.out.Libraries || isLibraryCache(at)
		if changeset.Within(at, "/run") && !changeset.Within(at, scraps...) && after.Type == host.File && after.Size > 0 {
			c.out.Transient = append(c.out.Transient, at)
		}
		return false, nil
	case changeset.Within(at, c.h.OwnFiles...):
		return false, &RefusedError{fmt.Sprintf("it changes %s, golem's own journal", host.Quoted(at))}
	case c.opts.Counts != nil && !c.opts.Counts(at, before):
		return false, nil
	case len(c.opts.Only) > 0 && !changeset.Within(at, c.opts.Only...):
		if !changeset.Within(at, "/run") {
			c.out.Outside++
		}
		return false, nil
	case after.Type == host.Special || before.Type == host.Special:
		return false, &RefusedError{fmt.Sprintf("it changes %s, a device, a socket or a pipe", host.Quoted(at))}
	case host.CheckFlags(at, after) != nil:
		return false, &RefusedError{fmt.Sprintf("it makes %s immutable or append-only (chattr), which golem could not undo", host.Quoted(at))}
	case before.Mount:
		return false, &RefusedError{fmt.Sprintf("it changes %s, on which something is mounted", host.Quoted(at))}
	}
	if err := host.CheckFlags(at, before); err != nil {
		return false, err
	}
	return true, nil
}

// A RefusedError says that golem does not put in place what a command did.
type RefusedError struct{ Why string }

func (e *RefusedError) Error() string { return e.Why + "; nothing was changed" }

// Retryable says that another try would do the same.
func (*RefusedError) Retryable() bool { return false }

// isSocket reports whether a path of a layer is a socket.
func (c *comparison) isSocket(i int, rel string) bool {
	fd, err := c.view[i].Fd(path.Dir(rel))
	var st unix.Stat_t
	return err == nil && unix.Fstatat(fd, path.Base(rel), &st, unix.AT_SYMLINK_NOFOLLOW) == nil && st.Mode&unix.S_IFMT == unix.S_IFSOCK
}
