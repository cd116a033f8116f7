package host

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host/mountinfo"
)

// A mount holds the fields of a mountinfo line that Sync needs.
type mount struct {
	at, device, kind string
	writable         bool
	upper            string // the directory that an overlay writes to
}

var (
	// diskKinds are the file system types that write to local disks, although mountinfo shows no block device for them.
	diskKinds = []string{"btrfs", "zfs", "bcachefs", "ubifs", "jffs2", "overlay"}
	// servedKinds are the file system types that have a block device, but whose sync waits for a daemon or a cluster.
	servedKinds = []string{"fuseblk", "gfs2", "ocfs2"}
	// memoryKinds have nothing to sync, but disks may be mounted in them.
	memoryKinds = []string{"tmpfs", "ramfs", "devtmpfs", "rootfs", "autofs"}
)

// onDisk reports whether the file system is on a local disk, and can be synced without waiting for a daemon or a cluster.
func (m mount) onDisk() bool {
	return slices.Contains(diskKinds, m.kind) || !strings.HasPrefix(m.device, "0:") && !slices.Contains(servedKinds, m.kind)
}

// localMounts lists the mounts that Sync covers, by their paths on the host. Without /proc there are none.
func (h *Host) localMounts() ([]mount, error) {
	table, err := os.ReadFile(mountinfo.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	root, err := os.Readlink("/proc/self/fd/" + strconv.Itoa(h.Rootfd))
	if err != nil {
		return nil, err
	}
	return localBelow(root, parseMounts(string(table))), nil
}

// localBelow selects the writable local disks at or below root. It decides from the mount table, because any system call
// on a network file system may hang, even the lookup of a path that only passes through one.
func localBelow(root string, all []mount) []mount {
	inside := func(p string) bool { return p == root || Beneath(p, root) }
	remote := map[string]bool{}
	for _, m := range all {
		if !m.onDisk() && !slices.Contains(memoryKinds, m.kind) {
			remote[m.at] = true
		}
	}
	reachable := func(p string) bool {
		for inside(p) && p != root && !remote[p] {
			p = path.Dir(p)
		}
		return p == root
	}
	var local []mount
	for _, m := range all {
		if !m.writable || !m.onDisk() || !reachable(m.at) {
			continue
		}
		if path.IsAbs(m.upper) && reachable(m.upper) {
			if _, err := os.Lstat(m.upper); err == nil {
				continue // an overlay, like a container's root; syncing the underlying disk covers it
			}
		}
		m.at = path.Join("/", strings.TrimPrefix(m.at, root))
		local = append(local, m)
	}
	return local
}

func parseMounts(table string) []mount {
	var all []mount
	for _, line := range mountinfo.Parse(table) {
		m := mount{at: line.At, device: line.Device, writable: line.Writable()}
		m.kind, _, _ = strings.Cut(line.Type, ".")
		for _, option := range line.SuperOptions {
			if dir, ok := strings.CutPrefix(option, "upperdir="); ok {
				m.upper = dir
			}
		}
		all = append(all, m)
	}
	return all
}
