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
	"golem/reconcilers/host/links"
	"golem/reconcilers/host/mountinfo"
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

// LinkRule returns the rule for the paths of data on a host. It does not hang on a dead network mount. containers may be nil.
func (m Mounts) LinkRule(h *host.Host, containers links.Containers) links.Rule {
	return links.Rule{Host: h, Paths: prober{m, h.Root}, Containers: containers, EntersUsersDirs: true}
}

// A prober implements links.Looker for the host below a root.
type prober struct {
	mounts Mounts
	root   string
}

func (p prober) Look(file string) (host.Node, error) {
	real := path.Join(p.root, file)
	if err := p.mounts.Probe(real); err != nil {
		return host.Node{}, err
	}
	var e Entry
	if err := unix.Lstat(real, &e.Stat); err != nil && !host.NoDir(err) {
		return host.Node{}, host.Wrap(err, "read", file)
	}
	n := host.Node{Type: host.File, Mode: int(e.Mode()), UID: int(e.Stat.Uid), GID: int(e.Stat.Gid)}
	switch {
	case !e.Exists():
		n.Type = host.Absent
	case e.IsDir():
		n.Type = host.Dir
	case e.IsLink():
		target, err := os.Readlink(real)
		n.Type, n.Target = host.Link, host.Bytes(target)
		return n, err
	}
	return n, nil
}
