package capture

import (
	"fmt"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/rpm"
	"golem/reconcilers/undo/changeset"
)

// isIgnoredChange reports whether golem discards a command's change to a path, as for a temporary file or an appended log.
// The last argument is true if the command ran dpkg.
func isIgnoredChange(at string, before, after host.Node, packages bool) bool {
	switch {
	case (pathclass.Scrap | pathclass.LibraryCache).Has(at), isAppendedLog(at, before, after), rpm.IsScratch(at, before, after):
		return true
	case pathclass.AccountBackup.Has(at):
		after.Mtime = before.Mtime
		return before.Type != host.File || after.Type != host.File || host.MetaDiffers(before, after) == ""
	case changeset.Within(at, dpkg.Dir, "/var/cache/debconf") && strings.HasSuffix(at, "-old"):
		return true
	case packages && pathclass.AptOutput.Has(at):
		return true
	}
	return changeset.Within(at, "/run") && (before.Type != host.Absent || after.Type != host.Dir) // in /run, only new directories count
}

// isAppendedLog reports whether a command only appended to one of the host's logs.
func isAppendedLog(at string, before, after host.Node) bool {
	after.Mtime = before.Mtime
	mayBeAppended := before.Type == host.File && after.Type == host.File && after.Size >= before.Size
	return mayBeAppended && pathclass.Log.Has(at) && host.MetaDiffers(before, after) == ""
}

// counts reports whether a change belongs in the command's change set. It returns an error for a change that golem
// cannot apply.
func (c *comparison) counts(i int, rel, at string, before, after host.Node) (bool, error) {
	switch {
	case isIgnoredChange(at, before, after, c.out.Packages != nil):
		c.out.Libraries = c.out.Libraries || pathclass.LibraryCache.Has(at)
		hasContent := after.Type == host.File && after.Size > 0
		if hasContent && changeset.Within(at, "/run") && !pathclass.Scrap.Has(at) {
			c.out.Transient = append(c.out.Transient, at)
		}
		return false, nil
	case changeset.Within(at, c.h.OwnFiles...):
		return false, &RefusedError{fmt.Sprintf("it changes %s, golem's own journal", host.Quoted(at))}
	case c.opts.Counts != nil && !c.opts.Counts(at, before):
		return false, nil
	case !c.opts.Packages && rpm.IsDatabase(c.h, at):
		return false, &RefusedError{"it changes the packages of this host"}
	case len(c.opts.Only) > 0 && rpm.IsDatabase(c.h, at):
		return false, &RefusedError{packagesBeyondOnly}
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
	err := host.CheckFlags(at, before)
	return err == nil, err
}

// A RefusedError reports that a command made a change that golem will not apply to the host.
type RefusedError struct{ Why string }

func (e *RefusedError) Error() string { return e.Why + "; nothing was changed" }

// Retryable returns false: the command would make the same change again.
func (*RefusedError) Retryable() bool { return false }

// isSocket reports whether a path in overlay i is a socket.
func (c *comparison) isSocket(i int, rel string) bool {
	fd, err := c.view[i].Fd(path.Dir(rel))
	var st unix.Stat_t
	return err == nil && unix.Fstatat(fd, path.Base(rel), &st, unix.AT_SYMLINK_NOFOLLOW) == nil && st.Mode&unix.S_IFMT == unix.S_IFSOCK
}
