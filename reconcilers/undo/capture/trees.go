package capture

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/undo/changeset"
)

// A tree is a new directory that exists entirely in an overlay's upper layer. One rename moves it to the host, however
// many files it has.
type tree struct {
	dir string // in the upper layer
	// split is true if the files must be applied one by one, because some are excluded or have overlayfs attributes.
	split bool
}

// breakUp marks the tree, which may be nil, to be applied file by file.
func (t *tree) breakUp() {
	if t != nil {
		t.split = true
	}
}

// overlayAttrsOf returns the names of the overlayfs attributes on a file in an upper layer.
func overlayAttrsOf(file string) ([]string, error) {
	buf := make([]byte, 256)
	n, err := unix.Llistxattr(file, buf)
	if errors.Is(err, unix.ERANGE) {
		buf = make([]byte, 1<<16)
		n, err = unix.Llistxattr(file, buf)
	}
	if err != nil && !errors.Is(err, unix.ENOTSUP) {
		return nil, fmt.Errorf("list extended attributes: %w", err)
	}
	names := strings.Split(string(buf[:max(n, 0)]), "\x00")
	return slices.DeleteFunc(names, func(name string) bool { return !linux.IsOverlayAttr(name) }), nil
}

// inTree reads the state of a path in a new directory straight from the overlay's upper directory, which takes half the
// work of reading through the mount. It returns false if the caller must read through the mount after all.
func (c *comparison) inTree(i int, rel string, in *tree) (host.Node, bool, error) {
	upper := c.out.cage.uppers[i]
	attrs, err := overlayAttrsOf(path.Join(upper.Root, rel))
	if err != nil {
		return host.Node{}, false, err
	}
	if len(attrs) > 0 {
		in.breakUp()
		return host.Node{}, false, nil
	}
	n, err := changeset.Look(upper, c.upper[i], rel)
	// A hard-linked file needs the merged view, so that all its names get the same inode number.
	return n, n.Type != host.Special && !hasHardLinks(n), err
}

// moveTrees renames whole new directories into place, and returns the paths that remain to be applied.
func moveTrees(h *host.Host, paths []changeset.Path) ([]changeset.Path, error) {
	var rest []changeset.Path
	var synced *tree
	dirs := h.NewDirs()
	defer dirs.Close()
	for i := 0; i < len(paths); {
		end := i + 1
		t := stagedAt(&paths[i]).in
		for t != nil && end < len(paths) && stagedAt(&paths[end]).in == t {
			end++
		}
		moved := false
		if t != nil && !t.split {
			if synced == nil { // the content must be on disk before it becomes visible
				if err := syncAround(h, t.dir); err != nil {
					return nil, err
				}
				synced = t
			}
			var err error
			if moved, err = moveTree(h, dirs, string(paths[i].Path), t); err != nil {
				return nil, err
			}
		}
		if !moved {
			rest = append(rest, paths[i:end]...)
		}
		for ; moved && i < end; i++ {
			replace.NoteUnitFile(h, string(paths[i].Path))
		}
		i = end
	}
	if synced == nil {
		return paths, nil
	}
	for _, dir := range dirs.Devs {
		if err := syncAround(h, path.Join(h.Root, dir)); err != nil {
			return nil, err
		}
	}
	return rest, nil
}

// moveTree renames one new directory into place. It returns false if the directory must be copied instead.
func moveTree(h *host.Host, dirs *host.Dirs, at string, t *tree) (bool, error) {
	dir, name := host.Split(at)
	fd, err := dirs.Fd(dir)
	if host.NoDir(err) {
		return false, nil // the parent directory has to be created first
	}
	if err != nil {
		return false, host.Wrap(err, "open", dir)
	}
	attrs, err := overlayAttrsOf(t.dir)
	if err != nil {
		return false, err
	}
	for _, attr := range attrs {
		if err := unix.Lremovexattr(t.dir, attr); err != nil {
			return false, fmt.Errorf("remove extended attribute %s: %w", attr, err)
		}
	}
	if err := h.MayChange("rename", at); err != nil {
		return false, err
	}
	switch err := linux.Renameat2(unix.AT_FDCWD, t.dir, fd, name, linux.RENAME_NOREPLACE); {
	case err == nil:
		return true, nil
	case errors.Is(err, unix.EXDEV), errors.Is(err, unix.EINVAL), errors.Is(err, unix.ENOENT):
		return false, nil
	case errors.Is(err, unix.EEXIST):
		return false, &MovedError{Path: at, Why: "was made"}
	default:
		return false, fmt.Errorf("move in the new %s: %w", host.Quoted(at), err)
	}
}

// syncAround syncs the file system that contains dir.
func syncAround(h *host.Host, dir string) error {
	if err := h.MayChange("sync", dir); err != nil {
		return err
	}
	fd, err := unix.Open(dir, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open %s: %w", host.Quoted(dir), err)
	}
	defer unix.Close(fd)
	return host.Wrap(linux.Syncfs(fd), "sync the file system of", dir)
}
