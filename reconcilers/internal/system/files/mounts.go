package files

import (
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/system/mountinfo"
)

// patience is how long a network mount may take to answer.
const patience = 20 * time.Second

// Mounts is the host's table of mounts at one moment.
type Mounts struct {
	byPath map[string]mountinfo.Mount
	probed map[string]error
}

// ReadMounts reads the table of mounts.
func ReadMounts() (Mounts, error) {
	m := Mounts{map[string]mountinfo.Mount{}, map[string]error{}}
	table, err := os.ReadFile(mountinfo.Path)
	for _, mount := range mountinfo.Parse(string(table)) {
		m.byPath[mount.At] = mount
	}
	return m, err
}

// Paths lists the mount points, each before those below it.
func (m Mounts) Paths() []string { return slices.Sorted(maps.Keys(m.byPath)) }

// Has reports whether a path is a mount point.
func (m Mounts) Has(file string) bool { return m.byPath[file].At != "" }

// Of returns the mount point of the file system that has a path.
func (m Mounts) Of(file string) string {
	for file != "/" && !m.Has(file) {
		file = path.Dir(file)
	}
	return file
}

// IsTransient reports whether a mount belongs to a running container, and so comes and goes.
func (m Mounts) IsTransient(at string) bool {
	mount := m.byPath[at]
	return mount.Source == "shm" || slices.Contains([]string{"overlay", "nsfs", "fuse.fuse-overlayfs"}, mount.Type)
}

// IsForeign reports whether a path is the mount point of a network file system, an image or the kernel.
func (m Mounts) IsForeign(at string) bool {
	mount, isMount := m.byPath[at]
	if !isMount || at == "/" {
		return false
	}
	if strings.HasPrefix(mount.Device, "0:") { // it shows no block device
		return !slices.Contains([]string{"btrfs", "zfs", "bcachefs", "tmpfs", "fuse.mergerfs"}, mount.Type)
	}
	return slices.Contains([]string{"squashfs", "iso9660", "erofs"}, mount.Type)
}

// Probe returns an error if a path is the mount point of a file system that does not answer.
func (m Mounts) Probe(at string) error {
	if !m.IsForeign(at) {
		return nil
	}
	if err, isKnown := m.probed[at]; isKnown {
		return err
	}
	answer := make(chan error, 1)
	go func() { answer <- unix.Statfs(at, new(unix.Statfs_t)) }() // on a dead mount, this goroutine lasts until golem exits
	select {
	case err := <-answer:
		m.probed[at] = host.Wrap(err, "read the mount", at)
	case <-time.After(patience):
		m.probed[at] = fmt.Errorf("the mount %s does not answer", at)
	}
	return m.probed[at]
}

// A Link is a symbolic link on the way to a path.
type Link struct{ Path, Target string }

// Resolve returns a path without links, and the links that it followed. The path need not exist.
// It refuses a link that belongs to an ordinary user, who could point it at any file of the host.
func (m Mounts) Resolve(file string) (resolved string, links []Link, err error) {
	const maxLinks = 40
	resolved = "/"
	for rest := strings.Split(file, "/"); len(rest) > 0; {
		resolved, rest = path.Join(resolved, rest[0]), rest[1:]
		if err := m.Probe(resolved); err != nil {
			return "", nil, err
		}
		e := Entry{Path: resolved}
		if err := unix.Lstat(resolved, &e.Stat); err != nil && !host.NoDir(err) {
			return "", nil, host.Wrap(err, "read", resolved)
		}
		if !e.IsLink() {
			continue
		}
		if e.Stat.Uid != 0 {
			return "", nil, fmt.Errorf("the link %s is not root's, so golem does not follow it: name its target instead", resolved)
		}
		target, err := os.Readlink(resolved)
		if err != nil {
			return "", nil, err
		}
		if len(links) == maxLinks {
			return "", nil, host.Wrap(unix.ELOOP, "resolve", file)
		}
		links, rest = append(links, Link{resolved, target}), append(strings.Split(target, "/"), rest...)
		resolved = path.Dir(resolved)
		if path.IsAbs(target) {
			resolved = "/"
		}
	}
	return resolved, links, nil
}
