package host

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host/linux"
)

// xattrs are the extended attributes of one object: an open file (FdXattrs), or a link, which cannot
// be opened (LinkXattrs).
type xattrs interface {
	List(buf []byte) (int, error)
	Get(name string, buf []byte) (int, error)
	Set(name string, value []byte) error
	Remove(name string) error
}

// FdXattrs are the extended attributes of an open file.
type FdXattrs int

func (fd FdXattrs) List(buf []byte) (int, error) { return unix.Flistxattr(int(fd), buf) }

func (fd FdXattrs) Get(n string, buf []byte) (int, error) { return unix.Fgetxattr(int(fd), n, buf) }

func (fd FdXattrs) Set(n string, v []byte) error { return unix.Fsetxattr(int(fd), n, v, 0) }

func (fd FdXattrs) Remove(n string) error { return unix.Fremovexattr(int(fd), n) }

// LinkXattrs accesses extended attributes by path, without following a link.
type LinkXattrs struct{ Path string }

func (l LinkXattrs) List(buf []byte) (int, error) { return unix.Llistxattr(l.Path, buf) }

func (l LinkXattrs) Get(n string, buf []byte) (int, error) { return unix.Lgetxattr(l.Path, n, buf) }

func (l LinkXattrs) Set(n string, v []byte) error { return unix.Lsetxattr(l.Path, n, v, 0) }

func (l LinkXattrs) Remove(n string) error { return unix.Lremovexattr(l.Path, n) }

// ReadXattrs returns every extended attribute as the kernel has it, ACLs and capabilities among them. A
// file system without attributes has none.
func ReadXattrs(x xattrs) (map[string][]byte, error) {
	if size, err := x.List(nil); err == nil && size == 0 { // the common case
		return map[string][]byte{}, nil
	}
	names, err := readGrowing(x.List)
	if errors.Is(err, unix.ENOTSUP) || errors.Is(err, unix.EACCES) || errors.Is(err, unix.EPERM) {
		return map[string][]byte{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list extended attributes: %w", err)
	}
	found := map[string][]byte{}
	for _, name := range strings.Split(strings.TrimSuffix(string(names), "\x00"), "\x00") {
		if name == "" || !isRestorable(name) {
			continue
		}
		value, err := readGrowing(func(buf []byte) (int, error) { return x.Get(name, buf) })
		if errors.Is(err, unix.ENODATA) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read extended attribute %s: %w", name, err)
		}
		found[name] = value
	}
	return found, nil
}

// isRestorable reports whether golem saves and restores an attribute. The kernel maintains the others itself.
func isRestorable(name string) bool {
	isIntegrityData := name == "security.ima" || name == "security.evm"
	isBtrfsInternal := strings.HasPrefix(name, "btrfs.") && name != "btrfs.compression"
	isFileSystemInternal := isBtrfsInternal || linux.IsOverlayAttr(name) || strings.HasPrefix(name, "system.nfs4")
	return !isIntegrityData && !isFileSystemInternal
}

// readGrowing calls read with larger and larger buffers, until the value fits.
func readGrowing(read func([]byte) (int, error)) ([]byte, error) {
	var small [256]byte
	n, err := read(small[:])
	if err == nil {
		return append([]byte{}, small[:n]...), nil
	}
	for size := 4096; errors.Is(err, unix.ERANGE) && size <= 1<<20; size *= 4 {
		buf := make([]byte, size)
		if n, err = read(buf); err == nil {
			return buf[:n], nil
		}
	}
	return nil, err
}

// SetXattrs sets the attributes in want, and removes all others except the SELinux label, whose removal SELinux forbids.
func SetXattrs(x xattrs, want map[string][]byte) error {
	have, err := ReadXattrs(x)
	if err != nil {
		return err
	}
	for name := range have {
		if _, ok := want[name]; !ok && name != linux.SELinuxLabel {
			if err := x.Remove(name); err != nil && !errors.Is(err, unix.ENODATA) {
				return fmt.Errorf("remove extended attribute %s: %w", name, err)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if value, ok := have[name]; ok && string(value) == string(want[name]) {
			continue
		}
		if err := x.Set(name, want[name]); err != nil {
			return fmt.Errorf("set extended attribute %s: %w", name, err)
		}
	}
	return nil
}

// xattrsMatch reports whether a file's extended attributes already match the wanted ones, so that SetXattrs is not
// needed.
func xattrsMatch(have, want map[string][]byte) bool {
	if have[linux.SELinuxLabel] != nil && want[linux.SELinuxLabel] == nil {
		have = maps.Clone(have)
		delete(have, linux.SELinuxLabel)
	}
	return maps.EqualFunc(have, want, bytes.Equal)
}

// The inode flags (ioctl_iflags(2)). golem restores flagsKept, which users can set independently of each other.
// It refuses to change an immutable or append-only file.
const (
	flagImmutable = 0x10
	flagAppend    = 0x20
	flagsKept     = 0x1 | 0x2 | 0x4 | 0x8 | 0x40 | 0x80 | 0x4000 | 0x8000 | 0x10000 | 0x20000 | 0x800000
)

// ReadFlags returns the inode flags that golem restores, plus immutable and append-only.
// It returns 0 if the file system has no flags.
func ReadFlags(fd int) int {
	flags, err := unix.IoctlGetInt(fd, linux.FS_IOC_GETFLAGS)
	if err != nil {
		return 0
	}
	return flags & (flagsKept | flagImmutable | flagAppend)
}

// SetFlags sets the inode flags that golem restores, and preserves all others.
func SetFlags(fd, want int) error {
	have, err := unix.IoctlGetInt(fd, linux.FS_IOC_GETFLAGS)
	if err != nil {
		if want == 0 {
			return nil
		}
		return fmt.Errorf("read file flags: %w", err)
	}
	next := have&^flagsKept | want&flagsKept
	if next == have {
		return nil
	}
	if err := unix.IoctlSetPointerInt(fd, linux.FS_IOC_SETFLAGS, next); err != nil {
		return fmt.Errorf("set file flags: %w", err)
	}
	return nil
}
