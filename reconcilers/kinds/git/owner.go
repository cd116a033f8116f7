package git

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// Whoever can write a repository's settings or hooks can make git run any program. So git runs as that user (docs/design/git.md).

// nogroup is the group of a user who has no account.
const nogroup = 65534

// ownerOf returns a runner for an existing checkout. git runs as golem's own user only if no other user owns the
// checkout's directory, its .git, its settings or a hook.
func ownerOf(ctx context.Context, w *port.World, dir string) (runner, error) {
	r := runner{w: w, dir: dir}
	top, err := w.Lstat(dir)
	if err != nil {
		return r, err
	}
	dot, err := w.Lstat(dir + "/.git")
	if err != nil {
		return r, err
	}
	owner := top
	if w.Host.UID == 0 && dot.Type != host.Absent && dot.UID != 0 {
		owner = dot
	}
	if r, err = r.asOwnerOf(ctx, owner); err != nil {
		return r, err
	}
	r.hasTwoOwners = dot.Type != host.Absent && dot.UID != top.UID
	if r, err = r.open(); err != nil || r.user().UID != 0 {
		return r, err
	}
	foreign, isFound, err := r.foreignSetting()
	if err != nil || !isFound {
		return r, err
	}
	r.hasTwoOwners = true
	return r.asOwnerOf(ctx, foreign)
}

// asOwnerOf returns a copy of r that runs git as the owner of a node, even if no account has that number.
func (r runner) asOwnerOf(ctx context.Context, n host.Node) (_ runner, err error) {
	if n.UID == r.w.Host.UID {
		return r, nil
	}
	r.as, r.env, err = passwd.RunAs(ctx, r.w, r.w.Host.UserName(n.UID))
	if r.w.Host.UID == 0 && errors.As(err, new(*port.AttrError)) {
		r.as, r.env, err = &host.Credentials{UID: n.UID, GID: cmp.Or(n.GID, nogroup)}, []string{"HOME=/nonexistent"}, nil
	}
	return r, err
}

// foreignSetting returns the repository's settings or one of its hooks, if root does not own that file.
func (r runner) foreignSetting() (found host.Node, isFound bool, err error) {
	for _, top := range []string{r.commonDir + "/config", r.commonDir + "/hooks"} {
		err := host.Walk(r.w.Dirs, top, func(_ string, n host.Node) error {
			if n.Type != host.Absent && n.UID != 0 {
				found, isFound = n, true
			}
			return nil
		})
		if err != nil {
			return found, false, err
		}
	}
	return found, isFound, nil
}

// sourceArgs returns the arguments that name a source to fetch or ls-remote. git refuses a local source of another user,
// so they tell a user's git to trust a source that root owns.
func (r runner) sourceArgs(source string) []string {
	plain, local := []string{"--", withoutLogin(source)}, strings.TrimPrefix(source, "file://")
	if r.as == nil || !path.IsAbs(local) {
		return plain
	}
	at, err := r.w.Resolve(path.Clean(local), true)
	if err != nil { // git reports a source that it cannot read
		return plain
	}
	uploadPack := "--upload-pack=git"
	for _, dir := range []string{at.Real, at.Real + "/.git"} {
		if n, err := r.w.Lstat(dir); err == nil && n.Type == host.Dir && n.UID == 0 {
			uploadPack += " -c " + shell.Quote("safe.directory="+dir)
		}
	}
	return append([]string{uploadPack + " upload-pack"}, plain...)
}

// A split says which part of a checkout git's user lacks, and so cannot write.
type split int

const (
	unsplit split = iota
	// lacksRepository: root owns .git. A directory glyph has changed only the owner of the directory itself.
	lacksRepository
	// lacksDirectory: root owns the directory. The undo of a directory glyph has restored only that.
	lacksDirectory
	// lacksMore: a third user owns a part, or git's user owns only a setting or a hook.
	lacksMore
)

func (r runner) split() (split, error) {
	if !r.hasTwoOwners || r.w.Host.UID != 0 {
		return unsplit, nil
	}
	top, errTop := r.w.Lstat(r.dir)
	dot, errDot := r.w.Lstat(r.dir + "/.git")
	switch user := r.user().UID; {
	case errTop != nil || errDot != nil:
		return unsplit, errors.Join(errTop, errDot)
	case top.UID == user && dot.UID == 0:
		return lacksRepository, nil
	case top.UID == 0 && dot.UID == user:
		return lacksDirectory, nil
	}
	return lacksMore, nil
}

// settleOwners adapts the plan of a change in a checkout that has two owners.
func (r runner) settleOwners(t *target) (*blockedError, error) {
	lacks, err := r.split()
	user := r.w.Host.UserName(r.user().UID)
	switch lacks {
	case lacksRepository:
		t.Irreversible = append(t.Irreversible, fmt.Sprintf("%s owns the directory, and so gets its .git and its tracked files from root", user))
	case lacksMore:
		return &blockedError{
			"Checkout has two owners", "change git:" + host.Quoted(r.dir), user + " owns only a part of it",
			fmt.Sprintf("give all of it to one user: chown -R %s: %s", user, host.Quoted(r.dir)),
		}, nil
	}
	return nil, err
}

// withWriteAccess calls change while git's user can write the whole checkout.
func (e editor) withWriteAccess(ctx context.Context, change func() error) error {
	setOwner := func(uid int) error { return e.put(ctx, e.dir, func(s *replace.Replacement) { s.To.UID = uid }) }
	lacks, err := e.split()
	switch lacks {
	case lacksRepository:
		err = e.handOver(ctx)
	case lacksDirectory:
		if err := setOwner(e.user().UID); err != nil {
			return err
		}
		return errors.Join(change(), setOwner(0))
	}
	if err != nil {
		return err
	}
	return change()
}

// handOver gives git's user the tracked files and the .git that root owns. It skips the paths of other glyphs. .git itself
// comes last, so that the next run finishes an interrupted call.
func (e editor) handOver(ctx context.Context) error {
	t, err := e.worktree(ctx)
	if err != nil {
		return err
	}
	paths, trees := map[string]bool{}, []string{e.dir + "/.git"}
	for file, tracked := range t.tracked {
		for _, at := range append(host.Ancestors(file), file) {
			paths[at] = host.Beneath(at, e.dir)
		}
		if tracked.mode == modeSubmodule {
			trees = append(trees, file)
		}
	}
	for _, top := range trees {
		if err := host.Walk(e.w, top, func(at string, _ host.Node) error { paths[at] = true; return nil }); err != nil {
			return err
		}
	}
	delete(paths, trees[0])
	for _, at := range slices.Concat(members(paths), trees[:1]) {
		if e.manages(at) {
			continue
		}
		if err := e.give(at); err != nil && !host.NoDir(err) && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// give makes git's user the owner of a path that root owns. It skips a file with another name, which may be outside the
// checkout, and follows no link.
func (e editor) give(at string) error {
	return e.change("chown", at, func(dirfd int, name string) error {
		fd, err := unix.Openat(dirfd, name, linux.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		defer unix.Close(fd)
		var st unix.Stat_t
		if err := unix.Fstat(fd, &st); err != nil {
			return err
		}
		hasOtherName := st.Mode&unix.S_IFMT != unix.S_IFDIR && st.Nlink > 1
		if st.Uid != 0 || hasOtherName {
			return nil
		}
		return unix.Fchownat(fd, "", e.user().UID, host.Any, linux.AT_EMPTY_PATH)
	})
}
