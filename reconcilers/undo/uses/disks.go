package uses

import (
	"context"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/mountinfo"
	"golem/reconcilers/port"
)

// Any call on a network file system may hang, even lstat of its mount point. So golem consults the mount table before
// it accesses a path.

var (
	// diskTypes are the file systems that store file owners on a local disk. memoryTypes store them until the next boot.
	diskTypes   = []string{"ext2", "ext3", "ext4", "xfs", "btrfs", "zfs", "bcachefs", "f2fs", "jfs", "ubifs", "jffs2"}
	memoryTypes = []string{"tmpfs", "ramfs", "devtmpfs", "overlay", "mqueue", "hugetlbfs"}
	// remoteTypes are the file systems that depend on another machine or a daemon, and so may hang.
	remoteTypes = []string{"nfs", "nfs4", "cifs", "smb3", "ceph", "9p", "afs", "lustre", "virtiofs", "gfs2", "ocfs2", "fuse", "fuseblk"}
)

// answerTime is how long a network file system has to answer.
const answerTime = 3 * time.Second

// disks has the mount points below the host's root.
type disks struct {
	types map[string]string
	// skipped has the mount points that are not searched: network file systems, images, and the kernel's virtual ones.
	skipped map[string]bool
}

func disksOf(w *port.World) *disks {
	return port.Remember(w, "mounted disks", func() *disks {
		table, _ := os.ReadFile(mountinfo.Path) // without /proc, no mount is known
		return parseDisks(w.Host.Root, string(table))
	})
}

func parseDisks(root, table string) *disks {
	d := &disks{map[string]string{}, map[string]bool{}}
	for _, m := range mountinfo.Parse(table) {
		if m.At == root || !host.Beneath(m.At, root) {
			continue
		}
		at := path.Join("/", strings.TrimPrefix(m.At, root))
		kind, _, _ := strings.Cut(m.Type, ".")
		isOnDevice := !strings.HasPrefix(m.Device, "0:") && kind != "squashfs" && !slices.Contains(remoteTypes, kind)
		d.types[at], d.skipped[at] = kind, !isOnDevice && !slices.Contains(diskTypes, kind) && !slices.Contains(memoryTypes, kind)
	}
	return d
}

// IsRemote reports whether a path without symbolic links is on a network file system or an automount. It does not
// access the path.
func IsRemote(w *port.World, at string) bool {
	types := disksOf(w).types
	return slices.ContainsFunc(append(host.Ancestors(at), at), func(dir string) bool {
		return types[dir] == "autofs" || slices.Contains(remoteTypes, types[dir])
	})
}

func unknown(at, why string) Use {
	at = host.Quoted(at)
	return Use{Way: Unknown, Who: "maybe files in " + at + " (" + why + ")", Why: "it may own files in " + at + " (" + why + ")"}
}

// unanswered returns the network file systems that hang or fail. It probes each in a child process, because a hanging
// call may be impossible to cancel.
func (d *disks) unanswered(h *host.Host) (all []Use) {
	ctx, cancel := context.WithTimeout(context.Background(), answerTime)
	defer cancel()
	answered, silent := make(chan string, len(d.types)), map[string]bool{}
	for at, kind := range d.types {
		if h.Booted && slices.Contains(remoteTypes, kind) && !host.IsKernels(at) {
			silent[at] = true
			go func() {
				if _, err := h.Query(ctx, answerTime, "stat", "-f", "--", at); err == nil {
					answered <- at
				}
			}()
		}
	}
	for len(silent) > 0 && ctx.Err() == nil {
		select {
		case at := <-answered:
			delete(silent, at)
		case <-ctx.Done():
		}
	}
	for _, at := range slices.Sorted(maps.Keys(silent)) {
		all = append(all, unknown(at, "the file system does not answer"))
	}
	return all
}

// unmounted returns the disks of /etc/fstab that are not mounted.
func (v *view) unmounted() (all []Use) {
	if v.w.Host.Root != "/" || len(v.disks.types) == 0 {
		return nil
	}
	for _, entry := range v.fstab() {
		isDisk := slices.Contains(diskTypes, entry.Type) || (entry.Type == "auto" && !strings.Contains(entry.Options, "noauto"))
		if !isDisk {
			continue
		}
		_, at := v.resolve(entry.Target)
		if kind := v.disks.types[at]; at != "/" && (kind == "" || kind == "autofs") {
			all = append(all, unknown(at, "the disk is not mounted"))
		}
	}
	return all
}

// fstab returns the entries of /etc/fstab, except incomplete ones and SMB shares.
func (v *view) fstab() []mountinfo.FstabEntry {
	return slices.DeleteFunc(mountinfo.ParseFstab(v.read(host.Fstab)), func(entry mountinfo.FstabEntry) bool {
		return entry.Type == "" || strings.HasPrefix(entry.Source, "//")
	})
}

// lstat returns a path's current metadata, with the type Dir, Link or File. A remote or inaccessible path is reported
// as absent.
func (v *view) lstat(at string) host.Node {
	var st unix.Stat_t
	if IsRemote(v.w, at) || unix.Lstat(path.Join(v.w.Host.Root, at), &st) != nil {
		return host.Nothing()
	}
	n := host.StatNode(&st)
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFDIR:
		n.Type = host.Dir
	case unix.S_IFLNK:
		n.Type = host.Link
	default:
		n.Type = host.File
	}
	return n
}

// resolve follows the symbolic links in a path, and returns them and the final path. It follows only links that root
// owns. It stops at /etc/alternatives, because a link there switches to another program if its target is removed.
func (v *view) resolve(name string) (links []string, at string) {
	const mostLinks = 16
	for at = "/"; name != ""; {
		var next string
		next, name, _ = strings.Cut(strings.TrimLeft(name, "/"), "/")
		at = path.Join(at, next)
		if v.dirs[at] {
			continue
		}
		n := v.lstat(at)
		if n.Type == host.Dir && at != "/etc/alternatives" && !v.disks.skipped[at] {
			v.dirs[at] = true
			continue
		}
		isTrusted := n.UID == 0 || n.UID == v.w.Host.UID
		if n.Type != host.Link || !isTrusted || len(links) == mostLinks {
			return links, path.Join(at, name)
		}
		target, _ := os.Readlink(path.Join(v.w.Host.Root, at)) // a link that was just removed resolves to its directory
		links, name, at = append(links, at), target+"/"+name, path.Dir(at)
		if path.IsAbs(target) {
			at = "/"
		}
	}
	return links, at
}
