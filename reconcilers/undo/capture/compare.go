package capture

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/undo/changeset"
)

// An inode identifies a file, whatever its name.
type inode struct{ dev, ino uint64 }

func inodeOf(n host.Node) inode { return inode{n.Dev, n.Ino} }

// A comparison finds the differences between a command's overlays and the real host.
type comparison struct {
	ctx  context.Context
	h    *host.Host
	opts Options
	out  *Outcome
	dirs *host.Dirs // of the host
	// view and upper cache the open directories of each overlay's merged view and upper layer.
	view, upper []*host.Dirs

	// earlier holds, by path, the changes that the command's earlier runs made.
	earlier map[string]*changeset.Path
	found   map[string]*changeset.Path
	order   []string
	// kept maps the inode of each unchanged file with hard links to one of its paths.
	kept map[inode]string
	// shown gives all hard links of a file one inode number, because overlayfs may show a different number for each link.
	// The key is the file's inode in the overlay's upper directory, and the value is the inode to report.
	shown map[inode]inode
	// lost maps a directory to the inode flags that it has on the host but lacks in the overlay. New files in that
	// directory lack the flags, too.
	lost map[string]int
	// byHook has the paths that were written only while apt's hooks ran.
	byHook map[string]bool
}

func newComparison(ctx context.Context, h *host.Host, out *Outcome, opts Options) *comparison {
	c := &comparison{ctx: ctx, h: h, opts: opts, out: out, dirs: h.NewDirs(), found: map[string]*changeset.Path{}, kept: map[inode]string{}, lost: map[string]int{}}
	c.shown, c.byHook = map[inode]inode{}, map[string]bool{}
	c.earlier = changeset.Index(opts.Replaces)
	for i, view := range out.cage.views {
		c.view, c.upper = append(c.view, view.NewDirs()), append(c.upper, out.cage.uppers[i].NewDirs())
	}
	return c
}

func (c *comparison) close() {
	c.dirs.Close()
	for _, d := range slices.Concat(c.view, c.upper) {
		d.Close()
	}
}

// all compares every overlay with the host.
func (c *comparison) all() error {
	for i, at := range c.out.cage.last.Layers {
		if host.Beneath(at, "/run") {
			continue // files in /run do not survive a reboot
		}
		if err := c.dir(i, "/", false, nil); err != nil {
			return err
		}
	}
	return nil
}

// dir compares a directory in the i-th overlay with the host. Normally it checks only the entries that the command touched.
// For a renamed or replaced directory, pass whole = true to check all entries. The last argument is the enclosing
// directory that the command created, or nil.
func (c *comparison) dir(i int, rel string, whole bool, in *tree) error {
	if err := c.ctx.Err(); err != nil {
		return err
	}
	cage := c.out.cage
	names, err := cage.uppers[i].ReadDir(rel)
	if errors.Is(err, unix.ELOOP) {
		names, err = nil, nil
	}
	if err == nil && whole && in == nil {
		names, err = both(cage.views[i], rel, c.h, path.Join(cage.last.Layers[i], rel))
	}
	if err != nil {
		return err
	}
	slices.Sort(names)
	for _, name := range names {
		if err := c.path(i, path.Join(rel, name), whole, in); err != nil {
			return err
		}
	}
	return nil
}

// both returns the sorted union of a directory's entries in the merged view and on the host.
func both(view *host.Host, rel string, h *host.Host, at string) ([]string, error) {
	var all []string
	for _, side := range []struct {
		h  *host.Host
		at string
	}{{view, rel}, {h, at}} {
		names, err := side.h.ReadDir(side.at)
		if err != nil && !errors.Is(err, unix.ELOOP) { // ELOOP means that the path is a symbolic link on this side
			return nil, err
		}
		all = append(all, names...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// path compares one path, recursively.
func (c *comparison) path(i int, rel string, whole bool, in *tree) error {
	cage := c.out.cage
	at := path.Join(cage.last.Layers[i], rel)
	if in == nil && c.isElsewhere(at) {
		if whole {
			return &RefusedError{fmt.Sprintf("it moves %s, on which something is mounted", host.Quoted(at))}
		}
		return nil
	}
	before, after, in, err := c.sides(i, rel, at, in)
	if err != nil {
		return err
	}
	if after.Type == host.Special && c.isSocket(i, rel) { // the process that listened on it has exited
		after = host.Nothing()
		if before.Type == host.Special {
			return nil
		}
		in.breakUp()
	}
	if hasHardLinks(after) {
		c.identify(i, rel, &after)
	}
	hasGrown := before.Type == host.File && after.Type == host.File && after.Size > before.Size
	if hasGrown && changeset.Within(at, "/var/log") {
		after = after.With(before) // ignore appended log lines, but keep changes of owner and mode
		after.Mtime = before.Mtime
	}
	if c.earlier[at] != nil { // an earlier run of the command wrote this file too, so a new mtime alone is no change
		alike := after
		if alike.Mtime = before.Mtime; host.Untouched(before, alike) {
			after = alike
		}
	}
	changed := !host.Untouched(before, after)
	if !changed && hasHardLinks(after) {
		c.kept[inodeOf(after)] = at
	}
	isFileOrLink := after.Type != host.Dir && after.Type != host.Absent && after.Type != host.Special
	if !changed && isFileOrLink {
		c.out.Rewritten = append(c.out.Rewritten, changeset.Path{Path: host.Bytes(at), Before: before, After: before, Temp: replace.TempName()})
	}
	if changed {
		if err := c.add(i, rel, at, before, after, in); err != nil {
			return err
		}
	}
	if before.Type != host.Dir && after.Type != host.Dir {
		return nil
	}
	return c.dir(i, rel, whole || before.Type != after.Type || c.isMoved(i, rel), in)
}

// sides returns a path's state on the host and in the overlay. The third result is the new directory at or above the path,
// if that directory can be moved to the host with one rename, and otherwise nil.
func (c *comparison) sides(i int, rel, at string, in *tree) (before, after host.Node, _ *tree, err error) {
	cage := c.out.cage
	before = host.Nothing()
	if in != nil {
		var whole bool
		if after, whole, err = c.inTree(i, rel, in); whole || err != nil {
			return before, after, in, err
		}
	} else if before, err = changeset.Look(c.h, c.dirs, at); err != nil {
		return before, after, nil, err
	}
	if after, err = changeset.Look(cage.views[i], c.view[i], rel); err != nil {
		return before, after, nil, err
	}
	after.Mount = false
	if before.Type == after.Type && cage.last.InMemory {
		after.Flags = before.Flags // tmpfs has no inode flags
	} else {
		c.restoreFlags(i, rel, at, before, &after)
	}
	isNewDir := after.Type == host.Dir && before.Type == host.Absent
	canMoveWhole := !cage.last.InMemory && c.lost[at] == 0
	switch {
	case after.Type == host.Dir && in != nil:
		in = nil // the directory was renamed, so its contents may be in the lower layer
	case isNewDir && canMoveWhole && !c.isRenamed(i, rel):
		in = &tree{dir: path.Join(cage.uppers[i].Root, rel)}
	}
	return before, after, in, nil
}

// carried are the inode flags that overlayfs preserves when it copies a file to the upper layer: sync, immutable,
// append-only, noatime and dirsync (linux/fs.h).
const carried = 0x8 | 0x10 | 0x20 | 0x80 | 0x10000

// restoreFlags corrects a file's new state: it adds the inode flags (chattr) that overlayfs dropped when it copied the file
// or its directory from the host.
func (c *comparison) restoreFlags(i int, rel, at string, before host.Node, after *host.Node) {
	canHaveFlags := after.Type == host.File || after.Type == host.Dir
	if !canHaveFlags || after.Flags == host.Any || before.Flags == host.Any {
		return
	}
	missing := c.lost[path.Dir(at)] // new files inherit their directory's flags
	if missing == 0 && before.Flags&^carried == 0 {
		return
	}
	if before.Type == after.Type && c.isOriginal(i, rel) {
		missing = before.Flags &^ carried
	}
	missing &^= after.Flags
	after.Flags |= missing
	if missing != 0 && after.Type == host.Dir {
		c.lost[at] = missing
	}
}

// isOriginal reports whether a file in an overlay was copied from the host's file, instead of being created in its place.
func (c *comparison) isOriginal(i int, rel string) bool {
	attrs, err := overlayAttrsOf(path.Join(c.out.cage.uppers[i].Root, rel))
	return err != nil || slices.Contains(attrs, linux.OverlayAttrPrefix()+"origin")
}

// isElsewhere reports whether a path belongs to another overlay or mount, or is golem's scratch directory.
func (c *comparison) isElsewhere(at string) bool {
	cage := c.out.cage
	isMountPoint := slices.Contains(cage.last.Layers, at) || slices.Contains(cage.last.Closed, at) || slices.Contains(cage.last.Bound, at)
	return isMountPoint || host.IsKernels(at) || path.Join(c.h.Root, at) == cage.scratch
}

// isMoved reports whether the command renamed or recreated a directory, so that it no longer shows the host's entries.
func (c *comparison) isMoved(i int, rel string) bool {
	return c.isRenamed(i, rel) || c.hasOverlayAttr(i, rel, "opaque")
}

// isRenamed reports whether a directory in an overlay has a different name on the host.
func (c *comparison) isRenamed(i int, rel string) bool { return c.hasOverlayAttr(i, rel, "redirect") }

// hasOverlayAttr reports whether overlayfs set the given extended attribute on a directory of the upper layer.
func (c *comparison) hasOverlayAttr(i int, rel, attr string) bool {
	fd, err := c.upper[i].Fd(rel)
	if err != nil {
		return true
	}
	n, err := unix.Fgetxattr(fd, linux.OverlayAttrPrefix()+attr, nil)
	return err == nil && n > 0
}

// add records a changed path, unless c.counts says to ignore the change, as for a temporary file.
func (c *comparison) add(i int, rel, at string, before, after host.Node, in *tree) error {
	counts, err := c.counts(i, rel, at, before, after)
	if err != nil || !counts {
		in.breakUp()
		return err
	}
	isLog := changeset.Within(at, "/var/log") && before.SameContent(after) // a daemon may have it open
	if before.Type != host.Absent && before.Type != host.Dir && !isLog {
		if err := c.moved(at); err != nil {
			return err
		}
	}
	p := &changeset.Path{Path: host.Bytes(at), Before: before, After: after, Temp: replace.TempName(), Staged: staged{in: in}}
	if view := c.out.cage.views[i]; after.Type == host.File {
		p.After.Src = func() (io.ReadCloser, error) { return view.OpenAt(rel) }
		if before.Type != host.File || before.Hash != after.Hash {
			p.Take, p.Staged = c.upperFile(i, rel, after), staged{in, path.Join(view.Root, rel)}
		}
	}
	if after.Type != host.Absent && c.isWrittenByHook(i, rel) {
		c.byHook[at] = true
	}
	c.found[at], c.order = p, append(c.order, at)
	return nil
}

// upperFile returns a path's file in the upper layer, if that file can be renamed into place. Otherwise it returns "".
func (c *comparison) upperFile(i int, rel string, after host.Node) string {
	cage := c.out.cage
	if cage.last.InMemory || after.Flags&^carried != 0 { // these flags must be set before the content is written
		return ""
	}
	var st unix.Stat_t
	file := path.Join(cage.uppers[i].Root, rel)
	if unix.Lstat(file, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFREG || st.Size != after.Size {
		return ""
	}
	return file
}

// moved returns a MovedError if another process changed a path on the host while the command ran, or has it open for writing.
func (c *comparison) moved(at string) error {
	dir, name := host.Split(at)
	fd, err := c.dirs.Fd(dir)
	if err != nil {
		return err
	}
	var st unix.Stat_t
	if err := unix.Fstatat(fd, name, &st, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return host.Wrap(err, "look at", at)
	}
	if st.Ctim.Nano() > c.out.cage.began.UnixNano() {
		return &MovedError{Path: at, Why: "was changed"}
	}
	if st.Mode&unix.S_IFMT != unix.S_IFREG {
		return nil
	}
	file, err := unix.Openat(fd, name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return host.Wrap(err, "open", at)
	}
	defer unix.Close(file)
	// A read lease is refused while anybody has the file open for writing.
	if _, err := unix.FcntlInt(uintptr(file), linux.F_SETLEASE, unix.F_RDLCK); errors.Is(err, unix.EAGAIN) {
		return &MovedError{Path: at, Why: "was open for writing"}
	}
	return nil // closing the file releases the lease
}

// finish fills in the outcome's paths, with their hard links and packages.
func (c *comparison) finish() error {
	if err := c.names(); err != nil {
		return err
	}
	c.out.Paths = make([]changeset.Path, len(c.order))
	for i, at := range c.order {
		c.out.Paths[i] = *c.found[at]
	}
	if err := c.out.correctLabels(c.h, c.out.View()); err != nil {
		return err
	}
	if c.out.Packages != nil {
		if err := errors.Join(markPackages(c.out.Paths, c.out.Versions, c.h, c.out.View()), c.findLogLines()); err != nil {
			return err
		}
	}
	c.out.Held, c.out.ByHooks = c.out.Paths, c.hookPaths()
	if len(c.opts.Replaces) > 0 {
		c.out.Held = changeset.Compose(c.h, c.opts.Blobs, c.opts.Replaces, c.out.Paths)
	}
	return nil
}
