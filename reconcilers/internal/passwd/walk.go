package passwd

import (
	"fmt"
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// imageDirs hold images and containers, whose files have the numbers of users of their own.
var imageDirs = []string{"/var/lib/containers", "/var/lib/docker", "/var/lib/containerd", "/var/lib/machines", "/var/lib/lxc"}

// WalkFiles visits every path that a local account can own. It skips images, and file systems that hold no files of
// this host.
func WalkFiles(h *host.Host, visit func(path string, st *unix.Stat_t)) error {
	return walk(h, "/", 0, visit)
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
	case unix.PROC_SUPER_MAGIC, unix.SYSFS_MAGIC, unix.CGROUP_SUPER_MAGIC, unix.CGROUP2_SUPER_MAGIC, unix.DEVPTS_SUPER_MAGIC,
		unix.DEBUGFS_MAGIC, unix.TRACEFS_MAGIC, unix.SECURITYFS_MAGIC, unix.BPF_FS_MAGIC, unix.PSTOREFS_MAGIC, unix.EFIVARFS_MAGIC,
		unix.BINFMTFS_MAGIC, unix.SELINUX_MAGIC, unix.NFS_SUPER_MAGIC, unix.SMB_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC,
		unix.V9FS_MAGIC, unix.CEPH_SUPER_MAGIC, unix.AFS_SUPER_MAGIC, unix.FUSE_SUPER_MAGIC, unix.AUTOFS_SUPER_MAGIC, unix.RDTGROUP_SUPER_MAGIC:
		return true
	}
	return false
}
