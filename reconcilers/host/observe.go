package host

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host/linux"
)

// Observe returns the state of a real path. It includes the content of a file of at most keep bytes, and only the hash
// of a larger file. If the parent directory is missing, the path is absent.
func (h *Host) Observe(d *Dirs, p string, keep int64) (Node, error) {
	return h.observe(d, p, keep, false)
}

// observe implements Observe and Glance.
func (h *Host) observe(d *Dirs, p string, keep int64, glance bool) (Node, error) {
	dir, name := Split(p)
	fd, err := d.Find(dir)
	if NoDir(err) {
		h.Trace.Saw(p, nil, err)
		return Nothing(), nil
	}
	if err != nil {
		return Node{}, fmt.Errorf("look at %s: %w", Quoted(p), err)
	}
	var st unix.Stat_t
	err = unix.Fstatat(fd, name, &st, unix.AT_SYMLINK_NOFOLLOW)
	h.Trace.Saw(p, &st, err) // record this before reading, so that a later change shows as a new timestamp
	if glance && err == nil {
		if n, ok := h.Recognize(p, &st); ok {
			return n, nil
		}
	}
	n, err := observeStat(fd, name, keep, &st, err)
	if err != nil {
		return Node{}, fmt.Errorf("look at %s: %w", Quoted(p), err)
	}
	h.Trace.observed(p, n)
	return n, nil
}

// ObserveAt is Observe for a name in an open directory.
func ObserveAt(dirfd int, name string, keep int64) (Node, error) {
	var st unix.Stat_t
	err := unix.Fstatat(dirfd, name, &st, unix.AT_SYMLINK_NOFOLLOW)
	return observeStat(dirfd, name, keep, &st, err)
}

// observeStat completes ObserveAt, given the result of stat(2).
func observeStat(dirfd int, name string, keep int64, st *unix.Stat_t, err error) (Node, error) {
	if errors.Is(err, unix.ENOENT) {
		return Nothing(), nil
	}
	if err != nil {
		return Node{}, err
	}
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFREG:
		return observeOpen(dirfd, name, unix.O_NONBLOCK, File, keep)
	case unix.S_IFDIR:
		return observeOpen(dirfd, name, unix.O_DIRECTORY, Dir, 0)
	case unix.S_IFLNK:
		return observeLink(dirfd, name, st)
	}
	n := StatNode(st)
	n.Type = Special
	return n, nil
}

// StatNode returns a node with the stat(2) fields that all types share.
func StatNode(st *unix.Stat_t) Node {
	return Node{
		Mode: int(st.Mode & 0o7777), UID: int(st.Uid), GID: int(st.Gid),
		Mtime: st.Mtim.Nano(), Links: uint32(st.Nlink),
		Dev: uint64(st.Dev), Ino: st.Ino,
	}
}

func observeLink(dirfd int, name string, st *unix.Stat_t) (Node, error) {
	n := StatNode(st)
	n.Type, n.Mode = Link, 0
	target, err := Readlinkat(dirfd, name)
	if err != nil {
		return Node{}, fmt.Errorf("read link: %w", err)
	}
	n.Target = Bytes(target)
	n.Xattrs, err = ReadXattrs(LinkXattrs{ProcPath(dirfd, name)})
	return n, err
}

// observeOpen reads a file or directory through one descriptor, so that all fields describe the same inode.
func observeOpen(dirfd int, name string, flag int, typ Type, keep int64) (Node, error) {
	flag |= unix.O_RDONLY | unix.O_NOFOLLOW | unix.O_CLOEXEC
	fd, err := unix.Openat(dirfd, name, flag|linux.O_NOATIME, 0)
	if errors.Is(err, unix.EPERM) {
		fd, err = unix.Openat(dirfd, name, flag, 0)
	}
	if typ == Dir && errors.Is(err, unix.EACCES) {
		return observeClosedDir(dirfd, name)
	}
	if err != nil {
		return Node{}, err
	}
	defer unix.Close(fd)
	n, size, err := openNode(fd, dirfd, name)
	if err != nil {
		return Node{}, err
	}
	n.Type = typ
	if typ == File {
		n.Size = size
		if err := readContent(descriptor(fd), &n, keep); err != nil {
			return Node{}, err
		}
	}
	n.Flags = ReadFlags(fd)
	n.Xattrs, err = ReadXattrs(FdXattrs(fd))
	return n, err
}

// openNode returns the statx(2) metadata and the size of an open file or directory.
func openNode(fd, dirfd int, name string) (Node, int64, error) {
	var st linux.Statx_t
	err := linux.Statx(fd, "", linux.AT_EMPTY_PATH, linux.STATX_BASIC_STATS, &st)
	if err != nil || st.Mask&linux.STATX_BASIC_STATS != linux.STATX_BASIC_STATS { // an old kernel, or a sandbox
		var st unix.Stat_t
		err := unix.Fstat(fd, &st)
		n := StatNode(&st)
		n.Mount = isMount(dirfd, name)
		return n, st.Size, err
	}
	return Node{
		Mode: int(st.Mode & 0o7777), UID: int(st.Uid), GID: int(st.Gid), Mtime: st.Mtime.Sec*1e9 + int64(st.Mtime.Nsec), Links: st.Nlink,
		Dev: unix.Mkdev(st.Dev_major, st.Dev_minor), Ino: st.Ino, Mount: st.Attributes_mask&st.Attributes&linux.STATX_ATTR_MOUNT_ROOT != 0,
		Changed: reliableTime(st.Ctime.Sec*1e9 + int64(st.Ctime.Nsec)),
	}, int64(st.Size), nil
}

// reliableTime returns the given ctime, or 0 if it is so recent that another change could get the same timestamp.
func reliableTime(changed int64) int64 {
	if !TimestampReliable(changed, time.Now()) {
		return 0
	}
	return changed
}

// Tick is an upper bound on the granularity of the kernel's file timestamps.
const Tick = 20 * time.Millisecond

// TimestampReliable reports whether a file's timestamp is old enough that the next change would get a different
// timestamp. Some file systems store only whole seconds, like ext4 with small inodes.
func TimestampReliable(changed int64, now time.Time) bool {
	if changed%int64(time.Second) == 0 {
		changed += int64(time.Second)
	}
	return changed < now.Add(-Tick).UnixNano()
}

// Unchanged uses stat(2) alone to check that path p still matches an earlier observation: it is still absent, or still
// the same unmodified file. It always returns false for directories, links and special files.
func (h *Host) Unchanged(d *Dirs, p string, was *Node) bool {
	if was.Type != Absent && (was.Type != File || was.Changed == 0) {
		return false
	}
	dir, name := Split(p)
	fd, err := d.Find(dir)
	var st unix.Stat_t
	if err == nil {
		err = unix.Fstatat(fd, name, &st, unix.AT_SYMLINK_NOFOLLOW)
	}
	if was.Type == Absent {
		return errors.Is(err, unix.ENOENT)
	}
	sameTimesAndSize := st.Ctim.Nano() == was.Changed && st.Mtim.Nano() == was.Mtime && st.Size == was.Size
	sameInode := st.Ino == was.Ino && uint64(st.Dev) == was.Dev
	return err == nil && sameTimesAndSize && sameInode
}

// observeClosedDir reads the metadata of a directory that golem has no permission to open.
func observeClosedDir(dirfd int, name string) (Node, error) {
	var st unix.Stat_t
	if err := unix.Fstatat(dirfd, name, &st, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return Node{}, err
	}
	n := StatNode(&st)
	n.Type = Dir
	n.Flags = Any
	var err error
	n.Xattrs, err = ReadXattrs(LinkXattrs{ProcPath(dirfd, name)})
	return n, err
}

// readContent hashes a file, and keeps its content if it has at most keep bytes. It sets n.Size to the number of bytes
// read, so that size and hash agree even if the file is changing.
func readContent(f io.Reader, n *Node, keep int64) error {
	if n.Size <= keep {
		data := make([]byte, n.Size, n.Size+1)
		got, err := io.ReadFull(f, data)
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, io.EOF) {
			return err
		}
		data = data[:got]
		n.Data, n.Size, n.Hash = NonNil(data), int64(got), hashText(sha256.Sum256(data))
		return nil
	}
	hash := sha256.New()
	size, err := io.CopyBuffer(hash, f, make([]byte, min(max(n.Size, 1<<10), 32<<10))) // most files are small
	if err != nil {
		return err
	}
	n.Size, n.Hash = size, hex.EncodeToString(hash.Sum(nil))
	return nil
}

// A descriptor is an io.Reader for an open regular file. It saves the system calls that os.File makes for polling.
type descriptor int

func (fd descriptor) Read(buf []byte) (int, error) {
	for {
		n, err := unix.Read(int(fd), buf)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case err != nil:
			return 0, err
		case n == 0 && len(buf) > 0:
			return 0, io.EOF
		}
		return n, nil
	}
}

// isMount reports whether name is a mount point.
func isMount(dirfd int, name string) bool {
	var st linux.Statx_t
	err := linux.Statx(dirfd, name, unix.AT_SYMLINK_NOFOLLOW|linux.AT_NO_AUTOMOUNT, 0, &st)
	return err == nil && st.Attributes_mask&linux.STATX_ATTR_MOUNT_ROOT != 0 &&
		st.Attributes&linux.STATX_ATTR_MOUNT_ROOT != 0
}

// Readlinkat returns a symbolic link's target, of any length.
func Readlinkat(dirfd int, name string) (string, error) {
	for size := 256; ; size *= 2 {
		buf := make([]byte, size)
		n, err := unix.Readlinkat(dirfd, name, buf)
		if err != nil {
			return "", err
		}
		if n < size {
			return string(buf[:n]), nil
		}
	}
}

// ProcPath returns a /proc/self/fd path for a name in an open directory, for system calls that take no descriptor.
func ProcPath(dirfd int, name string) string {
	return linux.DirPath(dirfd) + "/" + name
}
