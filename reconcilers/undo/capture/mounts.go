package capture

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/host/mountinfo"
	"golem/reconcilers/undo/changeset"
)

// maxLayers is the most file systems that get an overlay. Any others are mounted read-only.
const maxLayers = 60

// layered lists the file system types on which golem mounts an overlay.
var layered = []string{"ext4", "ext3", "ext2", "xfs", "btrfs", "tmpfs", "overlay"}

// kernels lists the kernel's virtual file system types. golem does not report that these are read-only in the sandbox.
var kernels = []string{
	"proc", "sysfs", "devtmpfs", "devpts", "cgroup", "cgroup2", "securityfs", "debugfs", "tracefs", "configfs", "fusectl", "pstore",
	"bpf", "mqueue", "hugetlbfs", "autofs", "binfmt_misc", "efivarfs", "nsfs", "rpc_pipefs", "selinuxfs",
}

// A mounted is one of the host's mounts.
type mounted struct {
	at   string // the mount point, relative to order.Root
	kind string
	// device and root identify the file system, and the directory in it that is mounted.
	device, root string
	writable     bool
	flags        uintptr // the mount flags to copy to the overlay
}

// A mounter builds the sandbox's mount tree.
type mounter struct {
	order
	all    string // the root of the new mount tree
	report report
	fds    []int // the mount namespace, then each overlay's merged view and upper layer
}

func closeAll(fds []int) {
	for _, fd := range fds {
		unix.Close(fd)
	}
}

// mountAll mounts an overlay on every file system of the host that supports one, and binds the others read-only.
func (m *mounter) mountAll() error {
	mounts, err := readMounts(m.Root)
	if err != nil {
		return err
	}
	if err := m.placeUppers(); err != nil {
		return err
	}
	if err := os.Mkdir(m.all, 0o755); err != nil {
		return fmt.Errorf("make a place for the overlays: %w", err)
	}
	if err := m.addOverlay(mounted{at: "/"}); err != nil {
		return err
	}
	for _, one := range sourcesFirst(mounts) {
		isMountedSeparately := one.at == "/" || changeset.Within(one.at, "/proc", "/dev")
		supportsOverlay := one.writable && slices.Contains(layered, one.kind) && !changeset.Within(one.at, "/sys")
		switch {
		case isMountedSeparately || one.kind == "autofs" || changeset.Within(filepath.Join(m.Root, one.at), m.Hidden):
			continue
		case one.writable && one.kind == "selinuxfs":
			if err := m.bindSELinux(one); err != nil {
				return err
			}
			continue
		case one.writable && m.bindLayer(one, mounts):
			continue
		case supportsOverlay && len(m.report.Layers) < maxLayers && isDir(m.Root+one.at):
			if err := m.addOverlay(one); err == nil {
				continue
			}
		}
		if err := m.bindReadOnly(one); err != nil {
			return err
		}
		if one.writable && !slices.Contains(kernels, one.kind) && !changeset.Within(one.at, "/sys", "/run") {
			m.report.Closed = append(m.report.Closed, one.at)
		}
	}
	if hidden, ok := strings.CutPrefix(m.Hidden, strings.TrimSuffix(m.Root, "/")); ok && isDir(m.all+hidden) {
		if err := linux.Mount("tmpfs", m.all+hidden, "tmpfs", linux.MS_RDONLY, "size=4k"); err != nil {
			return fmt.Errorf("hide golem's own files: %w", err)
		}
	}
	return errors.Join(m.mountProc(), m.mountDev())
}

// sourcesFirst reorders mounts so that a bind mount, and any mounts beneath it, follow the mount that it was bound from.
// This is needed because a new namespace lists its mounts by directory, not in the order of their creation.
func sourcesFirst(mounts []mounted) []mounted {
	var first, last []mounted
	for i, one := range mounts {
		isSource := func(other mounted) bool {
			return other.device == one.device && other.root != one.root && changeset.Within(one.root, other.root)
		}
		isAbove := func(other mounted) bool { return changeset.Within(one.at, other.at) }
		// A system directory like /var, or a btrfs subvolume, keeps its position even if its whole disk is also mounted.
		// Its changes are then reported as /var/x, not as /mnt/disk/var/x.
		keepsItsPaths := host.Protected[one.at] || one.kind == "btrfs"
		if (!keepsItsPaths && slices.ContainsFunc(mounts[i+1:], isSource)) || slices.ContainsFunc(last, isAbove) {
			last = append(last, one)
		} else {
			first = append(first, one)
		}
	}
	return append(first, last...)
}

// bindLayer recreates a bind mount from its source's overlay, so that both paths show the same changes. It returns
// false if the source has no overlay.
func (m *mounter) bindLayer(one mounted, all []mounted) bool {
	for _, source := range all {
		if source.device != one.device || !changeset.Within(one.root, source.root) || !slices.Contains(m.report.Layers, source.at) {
			continue
		}
		from := filepath.Join(source.at, strings.TrimPrefix(one.root, source.root))
		var here, there unix.Stat_t
		bothExist := unix.Lstat(m.Root+from, &there) == nil && unix.Lstat(m.Root+one.at, &here) == nil
		same := bothExist && here.Ino == there.Ino && here.Dev == there.Dev
		isSourceDir := same && from != one.at && isDir(m.Root+from)
		if isSourceDir && linux.Mount(m.all+from, m.all+one.at, "", linux.MS_BIND, "") == nil {
			m.report.Bound = append(m.report.Bound, one.at)
			return true
		}
	}
	return false
}

func isDir(p string) bool {
	var st unix.Stat_t
	return unix.Lstat(p, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFDIR
}

// placeUppers mounts a tmpfs for the upper layers if the scratch directory's file system cannot hold them. That is the
// case in a container, whose root is itself an overlay.
func (m *mounter) placeUppers() error {
	var st unix.Statfs_t
	if err := unix.Statfs(m.Scratch, &st); err != nil {
		return fmt.Errorf("look at %s: %w", m.Scratch, err)
	}
	switch uint32(st.Type) {
	case linux.EXT4_SUPER_MAGIC, linux.XFS_SUPER_MAGIC, linux.BTRFS_SUPER_MAGIC, linux.TMPFS_MAGIC:
		return nil
	}
	m.report.InMemory = true
	if err := linux.Mount("tmpfs", m.Scratch, "tmpfs", 0, "mode=0700"); err != nil {
		return fmt.Errorf("make room for overlays in memory: %w", err)
	}
	return nil
}

// addOverlay mounts one overlay. Its root directory gets the metadata of the host's directory.
func (m *mounter) addOverlay(one mounted) error {
	i := len(m.report.Layers)
	below, err := unix.Open(m.Root+one.at, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open %s: %w", host.Quoted(one.at), err)
	}
	defer unix.Close(below)
	up := upperDir(m.Scratch, i)
	work := filepath.Join(filepath.Dir(up), "work")
	if err := errors.Join(os.MkdirAll(up, 0o755), os.MkdirAll(work, 0o755)); err != nil {
		return fmt.Errorf("make an overlay: %w", err)
	}
	upper, err := unix.Open(up, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open an overlay: %w", err)
	}
	if err := copyRootMetadata(upper, below); err != nil {
		return errors.Join(err, unix.Close(upper))
	}
	at := m.all + one.at
	if err := mountLayer(at, below, up, work, one.flags); err != nil {
		return errors.Join(fmt.Errorf("mount an overlay over %s: %w", host.Quoted(one.at), err), unix.Close(upper))
	}
	view, err := unix.Open(at, linux.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return errors.Join(fmt.Errorf("open the overlay over %s: %w", host.Quoted(one.at), err), unix.Close(upper))
	}
	m.report.Layers, m.fds = append(m.report.Layers, one.at), append(m.fds, view, upper)
	return nil
}

// mountLayer mounts an overlay with options that allow renaming directories, preserve hard links, and copy files whole.
// It disables syncing, because the overlay is never mounted again.
func mountLayer(at string, below int, up, work string, flags uintptr) error {
	directories := "redirect_dir=on"
	if linux.InUserNamespace() { // the kernel allows no redirects there, so mv copies a directory
		directories = "userxattr"
	}
	layers := fmt.Sprintf("lowerdir=/proc/self/fd/%d,upperdir=%s,workdir=%s,%s,metacopy=off", below, option(up), option(work), directories)
	var err error
	for _, more := range []string{",index=on,volatile", ",index=on", ""} {
		if err = linux.Mount("golem", at, "overlay", flags, layers+more); !errors.Is(err, unix.EINVAL) {
			break // an older kernel does not know the option
		}
	}
	return err
}

// option escapes a path as a mount option.
func option(p string) string { return strings.NewReplacer(`\`, `\\`, ",", `\,`, ":", `\:`).Replace(p) }

// copyRootMetadata copies the owner, mode and extended attributes of the lower directory to the upper layer's root.
func copyRootMetadata(upper, below int) error {
	var st unix.Stat_t
	if err := unix.Fstat(below, &st); err != nil {
		return fmt.Errorf("look at a root: %w", err)
	}
	attrs, err := host.ReadXattrs(host.FdXattrs(below))
	if err != nil {
		return err
	}
	if err := unix.Fchown(upper, int(st.Uid), int(st.Gid)); err != nil {
		return fmt.Errorf("set the owner of an overlay: %w", err)
	}
	if err := host.SetXattrs(host.FdXattrs(upper), attrs); err != nil {
		return err
	}
	if err := unix.Fchmod(upper, uint32(st.Mode)&0o7777); err != nil {
		return fmt.Errorf("set the mode of an overlay: %w", err)
	}
	return nil
}

// bindReadOnly binds one of the host's mounts into the sandbox, read-only.
func (m *mounter) bindReadOnly(one mounted) error {
	at := m.all + one.at
	if err := linux.Mount(m.Root+one.at, at, "", linux.MS_BIND, ""); err != nil {
		return fmt.Errorf("show %s: %w", host.Quoted(one.at), err)
	}
	return makeReadOnly(at, one.flags)
}

func makeReadOnly(at string, flags uintptr) error {
	if err := linux.Mount("", at, "", linux.MS_BIND|linux.MS_REMOUNT|linux.MS_RDONLY|flags, ""); err != nil {
		return fmt.Errorf("make %s read-only: %w", host.Quoted(at), err)
	}
	return nil
}

// kernelFiles lists the entries of /proc through which a command could change the host.
var kernelFiles = []string{"sys", "sysrq-trigger", "irq", "bus", "acpi", "scsi", "mtrr"}

// mountProc mounts a /proc for the sandbox's PID namespace, with kernelFiles read-only.
func (m *mounter) mountProc() error {
	at := m.all + "/proc"
	if !isDir(at) {
		return nil
	}
	const flags = linux.MS_NOSUID | linux.MS_NODEV | linux.MS_NOEXEC
	if err := linux.Mount("proc", at, "proc", flags, ""); err != nil {
		return fmt.Errorf("mount /proc: %w", err)
	}
	for _, name := range kernelFiles {
		file := filepath.Join(at, name)
		if _, err := os.Lstat(file); err != nil {
			continue
		}
		if err := linux.Mount(file, file, "", linux.MS_BIND, ""); err != nil {
			return fmt.Errorf("protect /proc/%s: %w", name, err)
		}
		if err := makeReadOnly(file, flags); err != nil {
			return err
		}
	}
	return nil
}

// devices lists the device files that the sandbox provides.
var devices = []string{"null", "zero", "full", "random", "urandom", "tty"}

// mountDev gives the sandbox its own /dev, with basic devices like /dev/null but without the host's disks.
func (m *mounter) mountDev() error {
	at := m.all + "/dev"
	if !isDir(at) {
		return nil
	}
	if err := linux.Mount("tmpfs", at, "tmpfs", linux.MS_NOSUID, "mode=0755,size=64m"); err != nil {
		return fmt.Errorf("mount /dev: %w", err)
	}
	for _, name := range devices {
		file := filepath.Join(at, name)
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			return fmt.Errorf("make /dev/%s: %w", name, err)
		}
		if err := linux.Mount("/dev/"+name, file, "", linux.MS_BIND, ""); err != nil {
			return fmt.Errorf("show /dev/%s: %w", name, err)
		}
	}
	var errs []error
	for name, target := range map[string]string{"fd": "/proc/self/fd", "stdin": "fd/0", "stdout": "fd/1", "stderr": "fd/2", "ptmx": "pts/ptmx"} {
		errs = append(errs, os.Symlink(target, filepath.Join(at, name)))
	}
	shm, pts := filepath.Join(at, "shm"), filepath.Join(at, "pts")
	errs = append(errs, os.Mkdir(shm, 0o755), os.Chmod(shm, 0o777|os.ModeSticky), os.Mkdir(pts, 0o755),
		linux.Mount("devpts", pts, "devpts", linux.MS_NOSUID|linux.MS_NOEXEC, "newinstance,ptmxmode=0666,mode=0620,gid=5"),
		m.placeShim(), m.placeHookConfig())
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("make /dev: %w", err)
	}
	return nil
}

// readMounts lists the mounts that can be seen below a root.
func readMounts(root string) ([]mounted, error) {
	table, err := os.ReadFile(mountinfo.Path)
	if err != nil {
		return nil, fmt.Errorf("list the mounts: %w", err)
	}
	var all []mounted
	for _, m := range mountinfo.Parse(string(table)) {
		one, ok := mountBelow(m, root)
		if !ok {
			continue
		}
		// A mount hides all earlier mounts at or beneath its mount point.
		all = slices.DeleteFunc(all, func(was mounted) bool { return changeset.Within(was.at, one.at) })
		all = append(all, one)
	}
	return all, nil
}

// mountFlags lists the mount options that an overlay inherits from the host's mount.
var mountFlags = map[string]uintptr{"nosuid": linux.MS_NOSUID, "nodev": linux.MS_NODEV, "noexec": linux.MS_NOEXEC}

// mountBelow returns a mount as seen from a root; false if it is not below the root.
func mountBelow(m mountinfo.Mount, root string) (mounted, bool) {
	one := mounted{at: m.At, kind: m.Type, device: m.Device, root: m.Root, writable: m.Writable()}
	if root != "/" {
		if !host.Beneath(m.At, root) {
			return mounted{}, false
		}
		one.at = strings.TrimPrefix(m.At, root)
	}
	for _, option := range m.Options {
		one.flags |= mountFlags[option]
	}
	return one, true
}
