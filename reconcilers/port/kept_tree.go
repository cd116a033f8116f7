package port

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/selinux"
	"golem/state"
)

// A backup of a directory is one tar archive. It has owners by name and by number, extended attributes and hard links. Sockets,
// pipes and devices hold nothing, and are left out.

// xattrPrefix begins the names of extended attributes in an archive.
const xattrPrefix = "SCHILY.xattr."

// KeepTree backs up a directory with everything in it as one entry, or a single file. The backup is durable on return.
func KeepTree(w *World, store Store, step *state.Step, at, reason string) (state.Kept, error) {
	n, err := w.Host.Observe(w.Dirs, at, 0)
	if err != nil {
		return state.Kept{}, err
	}
	k := KeptNote(at, n, reason)
	k.Run = step.Run
	if n.Type != host.Dir {
		return k, store.Keep(k, func() (*os.File, error) { return w.Host.OpenAt(at) })
	}
	if k.Blob, k.Size, err = StoreTree(w.Host, store, at, "."); err != nil {
		return k, err
	}
	return k, store.Keep(k, nil)
}

// StoreTree stores the directory top in the journal as a tar archive, in which it has the given name. The trailing
// arguments are paths to skip. The archive does not appear in `golem backups`.
func StoreTree(h *host.Host, store Store, top, name string, without ...string) (hash string, size int64, err error) {
	from, to := io.Pipe()
	packed := &counter{Writer: to}
	go func() { to.CloseWithError(pack(h, top, name, without, packed)) }()
	hash, err = store.PutStream(from)
	from.CloseWithError(err)
	if err != nil {
		return "", 0, err
	}
	return hash, packed.n, nil
}

type counter struct {
	io.Writer
	n int64
}

func (c *counter) Write(p []byte) (int, error) {
	c.n += int64(len(p))
	return c.Writer.Write(p)
}

func pack(h *host.Host, top, name string, without []string, to io.Writer) error {
	out, dirs := tar.NewWriter(to), h.NewDirs()
	defer dirs.Close()
	names := map[[2]uint64]string{} // the first name of each hard-linked inode
	err := host.Walk(dirs, top, func(at string, n host.Node) error {
		if n.Type == host.Special || slices.Contains(without, at) {
			return fs.SkipDir
		}
		header, err := headerOf(h, at, n)
		if err != nil {
			return err
		}
		header.Name = name + at[len(top):]
		if n.Type == host.File && n.Links > 1 {
			id := [2]uint64{n.Dev, n.Ino}
			if first := names[id]; first != "" {
				header.Typeflag, header.Linkname, header.Size = tar.TypeLink, first, 0
			} else {
				names[id] = header.Name
			}
		}
		if err := out.WriteHeader(header); err != nil || header.Size == 0 {
			return err
		}
		f, err := h.OpenAt(at)
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = io.Copy(out, f)
		return host.Wrap(err, "read", at)
	})
	return errors.Join(err, out.Close())
}

func headerOf(h *host.Host, at string, n host.Node) (*tar.Header, error) {
	header := &tar.Header{
		Format: tar.FormatPAX, Typeflag: tar.TypeDir, Mode: int64(n.Mode), ModTime: time.Unix(0, n.Mtime),
		Uid: n.UID, Gid: n.GID, Uname: h.UserName(n.UID), Gname: h.GroupName(n.GID), PAXRecords: map[string]string{},
	}
	attrs, err := host.ReadXattrs(host.LinkXattrs{Path: filepath.Join(h.Root, at)})
	for name, value := range attrs {
		header.PAXRecords[xattrPrefix+name] = string(value)
	}
	switch n.Type {
	case host.File:
		header.Typeflag, header.Size = tar.TypeReg, n.Size
	case host.Link:
		header.Typeflag, header.Linkname = tar.TypeSymlink, string(n.Target)
	}
	return header, err
}

// RefillTree restores a KeepTree backup to its original path, with numeric owners. It skips paths that exist.
func RefillTree(h *host.Host, blobs host.Blobs, k *state.Kept) error {
	n, err := readKept(k)
	if err != nil {
		return err
	}
	if n.Type != host.Dir {
		if err := RestoreKept(h, blobs, k, k.Path); !errors.As(err, new(*OccupiedError)) {
			return err
		}
		return nil
	}
	if err := selinux.MkdirAll(h, path.Dir(k.Path), host.DefaultDirMode); err != nil {
		return err
	}
	return unpack(h, blobs, k, k.Path, func(header *tar.Header) (int, int) { return header.Uid, header.Gid })
}

// RestoreTree extracts a directory's backup to a missing path or an empty directory. It looks the owners up by name.
// A deleted owner keeps its id, unless another account now has that id; root then owns the files.
func RestoreTree(h *host.Host, blobs host.Blobs, k *state.Kept, to string) error {
	if names, err := h.ReadDir(to); err != nil {
		return err
	} else if len(names) > 0 {
		return &OccupiedError{Path: to, ID: k.ID}
	}
	if err := selinux.MkdirAll(h, path.Dir(to), host.DefaultDirMode); err != nil {
		return err
	}
	idOf := func(known map[string]int, name string, was int) int {
		if id, ok := known[name]; ok {
			return id
		}
		for _, id := range known {
			if id == was {
				return 0
			}
		}
		return was
	}
	return unpack(h, blobs, k, to, func(header *tar.Header) (int, int) {
		return idOf(h.Names().Users, header.Uname, header.Uid), idOf(h.Names().Groups, header.Gname, header.Gid)
	})
}

// unpack writes an archive below a path, and follows no link. Directories get their owners and modes last, so that nobody
// else can enter a new one meanwhile.
func unpack(h *host.Host, blobs host.Blobs, k *state.Kept, top string, owner func(*tar.Header) (uid, gid int)) error {
	src, _, err := blobs.OpenBlob(k.Blob)
	if err != nil {
		return err
	}
	defer src.Close()
	u := unpacker{h: h, dirs: h.NewDirs(), top: top, owner: owner}
	defer u.dirs.Close()
	var dirs []*tar.Header
	for in := tar.NewReader(src); ; {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("read the backup of %s: %w", host.Quoted(k.Path), err)
		}
		if err := u.create(header, in); err != nil && !errors.Is(err, unix.EEXIST) {
			return host.Wrap(err, "restore", path.Join(top, header.Name))
		}
		if header.Typeflag == tar.TypeDir {
			dirs = append(dirs, header)
		}
	}
	for _, header := range slices.Backward(dirs) {
		fd, err := u.dirs.Fd(path.Join(top, header.Name))
		if err == nil {
			err = u.setMeta(fd, header)
		}
		if err != nil {
			return host.Wrap(err, "restore", path.Join(top, header.Name))
		}
	}
	h.MarkUnsynced()
	return h.Sync()
}

type unpacker struct {
	h     *host.Host
	dirs  *host.Dirs
	top   string
	owner func(*tar.Header) (uid, gid int)
}

func (u unpacker) create(header *tar.Header, content io.Reader) error {
	dir, name := host.Split(path.Join(u.top, path.Join("/", header.Name)))
	fd, err := u.dirs.Fd(dir)
	if err != nil {
		return err
	}
	switch header.Typeflag {
	case tar.TypeDir:
		return unix.Mkdirat(fd, name, 0o700)
	case tar.TypeLink:
		firstDir, first := host.Split(path.Join(u.top, path.Join("/", header.Linkname)))
		from, err := u.h.OpenDir(firstDir)
		if err != nil {
			return err
		}
		defer unix.Close(from)
		return unix.Linkat(from, first, fd, name, 0)
	case tar.TypeSymlink:
		if err := unix.Symlinkat(header.Linkname, fd, name); err != nil || u.h.UID != 0 {
			return err
		}
		uid, gid := u.owner(header)
		link := host.LinkXattrs{Path: host.ProcPath(fd, name)}
		return errors.Join(unix.Fchownat(fd, name, uid, gid, unix.AT_SYMLINK_NOFOLLOW), host.SetXattrs(link, xattrsOf(header)))
	}
	if unix.Fstatat(fd, name, new(unix.Stat_t), unix.AT_SYMLINK_NOFOLLOW) == nil {
		return unix.EEXIST
	}
	const partial = ".golem-restore" // an interrupted restore leaves no half file under its real name
	if err := unix.Unlinkat(fd, partial, 0); err != nil && !errors.Is(err, unix.ENOENT) {
		return err
	}
	file, err := unix.Openat(fd, partial, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return err
	}
	f := os.NewFile(uintptr(file), name)
	if _, err = io.Copy(f, content); err == nil {
		err = u.setMeta(file, header)
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	at := unix.NsecToTimespec(header.ModTime.UnixNano())
	if err := unix.UtimesNanoAt(fd, partial, []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return err
	}
	return unix.Renameat(fd, partial, fd, name)
}

func (u unpacker) setMeta(fd int, header *tar.Header) error {
	if uid, gid := u.owner(header); u.h.UID == 0 {
		if err := unix.Fchown(fd, uid, gid); err != nil {
			return err
		}
	}
	return errors.Join(unix.Fchmod(fd, uint32(header.Mode)), host.SetXattrs(host.FdXattrs(fd), xattrsOf(header)))
}

func xattrsOf(header *tar.Header) map[string][]byte {
	attrs := map[string][]byte{}
	for key, value := range header.PAXRecords {
		if name, ok := strings.CutPrefix(key, xattrPrefix); ok {
			attrs[name] = []byte(value)
		}
	}
	return attrs
}
