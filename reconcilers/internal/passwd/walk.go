package passwd

import (
	"fmt"
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/linux"
)

// imageDirs hold images and containers, whose files have the numbers of users of their own.
var imageDirs = []string{"/var/lib/containers", "/var/lib/docker", "/var/lib/containerd", "/var/lib/machines", "/var/lib/lxc"}

// An ID is the number of a user, or of a group.
type ID struct {
	Group  bool
	Number int
}

// WalkOwned visits every path that one of some accounts owns, once for its user and once for its group. It skips images,
// and file systems that hold no files of this host.
func WalkOwned[T any](h *host.Host, accounts map[ID]T, visit func(owner ID, path string)) error {
	return walk(h, "/", 0, func(p string, st *unix.Stat_t) {
		for _, id := range []ID{{false, int(st.Uid)}, {true, int(st.Gid)}} {
			if _, asked := accounts[id]; asked {
				visit(id, p)
			}
		}
	})
}

func walk(h *host.Host, dir string, dev uint64, visit func(string, *unix.Stat_t)) error {
	full := path.Join(h.Root, dir)
	entries, err := os.ReadDir(full)
	if os.IsNotExist(err) {
		return nil // it went meanwhile
	}
	if err != nil {
		return fmt.Errorf("look for files of users: %w", err)
	}
	for _, e := range entries {
		p := path.Join(dir, e.Name())
		var st unix.Stat_t
		if unix.Lstat(path.Join(full, e.Name()), &st) != nil {
			continue
		}
		if slices.Contains(imageDirs, p) {
			continue
		}
		visit(p, &st)
		if st.Mode&unix.S_IFMT != unix.S_IFDIR || uint64(st.Dev) != dev && foreignFS(path.Join(full, e.Name())) {
			continue
		}
		if err := walk(h, p, uint64(st.Dev), visit); err != nil {
			return err
		}
	}
	return nil
}

// foreignFS reports whether a file system holds no files of this host: it is one of the kernel's
// own, or another machine's.
func foreignFS(dir string) bool {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return true
	}
	switch int64(st.Type) & 0xffffffff {
	case linux.PROC_SUPER_MAGIC, linux.SYSFS_MAGIC, linux.CGROUP_SUPER_MAGIC, linux.CGROUP2_SUPER_MAGIC, linux.DEVPTS_SUPER_MAGIC,
		linux.DEBUGFS_MAGIC, linux.TRACEFS_MAGIC, linux.SECURITYFS_MAGIC, linux.BPF_FS_MAGIC, linux.PSTOREFS_MAGIC, linux.EFIVARFS_MAGIC,
		linux.BINFMTFS_MAGIC, linux.SELINUX_MAGIC, linux.NFS_SUPER_MAGIC, linux.SMB_SUPER_MAGIC, linux.SMB2_SUPER_MAGIC, linux.CIFS_SUPER_MAGIC,
		linux.V9FS_MAGIC, linux.CEPH_SUPER_MAGIC, linux.AFS_SUPER_MAGIC, linux.FUSE_SUPER_MAGIC, linux.AUTOFS_SUPER_MAGIC, linux.RDTGROUP_SUPER_MAGIC:
		return true
	}
	return false
}
