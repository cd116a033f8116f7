package recursive

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/kinds/access"
	"golem/reconcilers/port"
)

const capabilityAttr = "security.capability"

// A status holds the result of statx(2) for one path.
type status struct {
	meta    meta
	bits    int // the setuid and setgid bits of a file
	typ     fileType
	links   uint32
	inode   inode
	dev     uint64
	changed int64
	mount   bool
	flags   int // statx(2) has the same bits for immutable and append-only as the inode's flags
}

// statusOf returns the status of name in the directory dirfd, or of dirfd itself if name is "". It does not follow symlinks.
func statusOf(dirfd int, name string) (status, error) {
	var x linux.Statx_t
	flags := unix.AT_SYMLINK_NOFOLLOW | linux.AT_NO_AUTOMOUNT | linux.AT_EMPTY_PATH
	err := linux.Statx(dirfd, name, flags, linux.STATX_BASIC_STATS|linux.STATX_BTIME, &x)
	if errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EPERM) { // an old kernel, or a sandbox
		var st unix.Stat_t
		err = unix.Fstatat(dirfd, name, &st, flags)
		s := status{links: uint32(st.Nlink), inode: inode{number: int64(st.Ino)}, dev: uint64(st.Dev), changed: st.Ctim.Nano()}
		return s.with(st.Uid, st.Gid, int(st.Mode)), err
	}
	s := status{
		links: x.Nlink, inode: inode{number: int64(x.Ino)}, dev: unix.Mkdev(x.Dev_major, x.Dev_minor), changed: x.Ctime.Sec*1e9 + int64(x.Ctime.Nsec),
		mount: x.Attributes_mask&x.Attributes&linux.STATX_ATTR_MOUNT_ROOT != 0, flags: int(x.Attributes),
	}
	if x.Mask&linux.STATX_BTIME != 0 {
		s.inode.born = x.Btime.Sec*1e9 + int64(x.Btime.Nsec)
	}
	return s.with(x.Uid, x.Gid, int(x.Mode)), err
}

func (s status) with(user, group uint32, typeAndMode int) status {
	s.meta = meta{uid: int(user), gid: int(group), mode: typeAndMode & 0o7777}
	switch typeAndMode & unix.S_IFMT {
	case unix.S_IFREG:
		s.typ, s.bits = regular, typeAndMode&setID
		s.meta[mode] &^= setID
	case unix.S_IFDIR:
		s.typ, s.links = directory, 1
	case unix.S_IFLNK:
		s.typ = symlink
	case unix.S_IFIFO, unix.S_IFSOCK:
		s.typ = pipe
	default:
		s.typ = device
	}
	return s
}

// An object is an open descriptor of a path. Using the descriptor prevents the file from being swapped between a check
// and a change.
type object struct {
	status
	path string
	fd   int
}

// openObject opens a resolved path, or returns nil if it does not exist. The caller must close the object.
func openObject(w *port.World, path string) (*object, error) {
	dir, name := host.Split(path)
	fd, err := w.Dirs.Fd(dir)
	if err == nil {
		fd, err = unix.Openat(fd, name, linux.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	}
	if host.NoDir(err) {
		return nil, nil
	}
	if err != nil {
		return nil, host.Wrap(err, "open", path)
	}
	o := &object{path: path, fd: fd}
	if o.status, err = statusOf(fd, ""); err != nil {
		o.close()
		return nil, host.Wrap(err, "look at", path)
	}
	return o, nil
}

func (o *object) close() { unix.Close(o.fd) }

// proc returns the object's path in /proc, for system calls that do not accept an O_PATH descriptor.
func (o *object) proc() string { return fmt.Sprint("/proc/self/fd/", o.fd) }

// xattr returns an extended attribute; nil for none.
func (o *object) xattr(name string) ([]byte, error) {
	size, err := unix.Getxattr(o.proc(), name, nil)
	if errors.Is(err, unix.ENODATA) || errors.Is(err, unix.ENOTSUP) {
		return nil, nil
	}
	value := make([]byte, max(size, 0))
	if err == nil {
		size, err = unix.Getxattr(o.proc(), name, value)
	}
	return value[:max(size, 0)], host.Wrap(err, "read "+name+" of", o.path)
}

func (o *object) hash() (string, error) {
	f, err := os.Open(o.proc())
	if err != nil {
		return "", host.Wrap(err, "read", o.path)
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return hex.EncodeToString(sum.Sum(nil)), host.Wrap(err, "read", o.path)
}

// A granted is the ACL of a path with grants from access glyphs. Grants widen the mode's group bits, so the mode is
// compared without them (docs/design/files.md).
type granted struct {
	grants     []host.Grant
	acl, plain host.ACL // with and without the grants
}

// readGrants returns the ACL entries that access glyphs added to the object, or nil. It sets o's mode to the mode without
// these entries. Several modes may yield the same ACL, so it tries the given candidates first.
func (o *object) readGrants(w *port.World, likely ...int) (*granted, error) {
	on, err := access.On(w, o.path)
	canHaveACL := o.typ == regular || o.typ == directory
	if err != nil || len(on.Access) == 0 || !canHaveACL {
		return nil, err
	}
	data, err := o.xattr(host.ACLAccess)
	if err != nil || data == nil {
		return nil, err
	}
	acl, err := host.ParseACL(data)
	if err != nil {
		return nil, host.Wrap(err, "read the ACL of", o.path)
	}
	mask, _, err := access.MasksBeneath(w, o.path, on)
	g := &granted{grants: on.Access, acl: acl, plain: acl.Strip(on.Access, on.Access, mask)}
	perms := g.plain.Mode(0)
	if i := slices.IndexFunc(likely, func(m int) bool { return m != host.Any && slices.Equal(g.with(m), acl) }); i >= 0 {
		perms = likely[i] & 0o777
	}
	o.meta[mode] = o.meta[mode]&^0o777 | perms
	return g, err
}

// with returns the ACL that results from mode m plus the grants.
func (g *granted) with(m int) host.ACL {
	group := uint16(host.ACLGroupObj)
	if g.plain.Mask() >= 0 {
		group = host.ACLMask
	}
	acl := g.plain
	for _, e := range host.ModeACL(m) {
		if e.Tag == host.ACLGroupObj {
			e.Tag = group
		}
		acl = acl.Set(e.Tag, host.NoID, int(e.Perm))
	}
	for _, grant := range g.grants {
		if perm := g.acl.Perm(grant.Tag, grant.ID); perm >= 0 {
			acl = acl.Put(grant.Tag, grant.ID, perm)
		}
	}
	return acl
}
