package files

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/port/claims"
)

// An ID is the number of a user or a group.
type ID struct {
	IsGroup bool
	Number  uint32
}

// A namedEntry is the entry of an ACL for one user or group.
type namedEntry struct {
	tag  uint16
	id   ID
	perm int
}

func namedEntries(acl host.ACL) (named []namedEntry) {
	for _, e := range acl {
		if e.Tag == host.ACLUser || e.Tag == host.ACLGroup {
			named = append(named, namedEntry{e.Tag, ID{e.Tag == host.ACLGroup, e.ID}, int(e.Perm)})
		}
	}
	return named
}

// aclsIn parses the ACLs among a file's extended attributes.
func aclsIn(attrs map[string][]byte) (map[string]host.ACL, error) {
	acls := map[string]host.ACL{}
	for _, name := range []string{host.ACLAccess, host.ACLDefault} {
		if attrs[name] == nil {
			continue
		}
		acl, err := host.ParseACL(attrs[name])
		if err != nil {
			return nil, err
		}
		acls[name] = acl
	}
	return acls, nil
}

// AddIDs adds the entry's owner and group to a set, and the accounts in its ACLs. It reports whether the entry has an ACL.
func (e Entry) AddIDs(set map[ID]bool) (hasACL bool, err error) {
	set[ID{false, e.Stat.Uid}], set[ID{true, e.Stat.Gid}] = true, true
	attrs, err := host.ReadXattrs(e.xattrs())
	if errors.Is(err, fs.ErrNotExist) || (err == nil && len(attrs) == 0) {
		return false, nil
	}
	acls, parseErr := aclsIn(attrs)
	for _, acl := range acls {
		for _, entry := range namedEntries(acl) {
			set[entry.id] = true
		}
	}
	return len(acls) > 0, host.Wrap(errors.Join(err, parseErr), "read the ACL of", e.Path)
}

// A Renumbering gives restored files the numbers that their accounts have on this host.
// Use it only in a directory that nobody but root can enter.
type Renumbering struct {
	// Numbers maps the old host's numbers to this host's. An owner that is missing here keeps its number.
	Numbers map[ID]uint32
	// HasAccount reports whether a number is in use on this host.
	HasAccount func(ID) bool
	// Revoked counts the ACL entries that lost their rights, because their number had no name and is in use here.
	Revoked int

	linksLeft map[uint64]uint32 // by inode, the hard links of a renumbered file that are still to come
}

func (r *Renumbering) numberOf(id ID) uint32 {
	if number, isNamed := r.Numbers[id]; isNamed {
		return number
	}
	return id.Number
}

// Apply renumbers one entry. All entries must be on one file system.
func (r *Renumbering) Apply(e Entry) error {
	if r.wasDone(e) {
		return nil
	}
	attrs, err := host.ReadXattrs(e.xattrs())
	acls, parseErr := aclsIn(attrs)
	if err := errors.Join(err, parseErr); err != nil {
		return host.Wrap(err, "read the ACL of", e.Path)
	}
	uid, gid := r.numberOf(ID{false, e.Stat.Uid}), r.numberOf(ID{true, e.Stat.Gid})
	if uid == e.Stat.Uid && gid == e.Stat.Gid && len(acls) == 0 {
		return nil
	}
	for name, acl := range acls {
		attrs[name] = r.renumbered(acl).Bytes()
	}
	err = unix.Fchownat(e.Dir, e.Name, int(uid), int(gid), unix.AT_SYMLINK_NOFOLLOW)
	if err == nil && !e.IsLink() { // chown has cleared setuid and the capabilities
		err = errors.Join(host.SetXattrs(e.xattrs(), attrs), unix.Fchmodat(e.Dir, e.Name, e.Mode(), 0))
	}
	return host.Wrap(err, "set the owner of", e.Path)
}

// wasDone reports whether Apply has seen another hard link of the file. A second renumbering could give it to a third account.
func (r *Renumbering) wasDone(e Entry) bool {
	if e.IsDir() || e.Stat.Nlink < 2 {
		return false
	}
	if r.linksLeft == nil {
		r.linksLeft = map[uint64]uint32{}
	}
	left, wasSeen := r.linksLeft[e.Stat.Ino]
	if !wasSeen {
		left = uint32(e.Stat.Nlink)
	}
	r.linksLeft[e.Stat.Ino] = left - 1
	if left == 1 {
		delete(r.linksLeft, e.Stat.Ino)
	}
	return wasSeen
}

func (r *Renumbering) renumbered(acl host.ACL) host.ACL {
	entries := namedEntries(acl)
	for _, e := range entries {
		if _, isNamed := r.Numbers[e.id]; isNamed {
			acl = acl.Set(e.tag, e.id.Number, -1)
		} else if e.perm != 0 && r.HasAccount(e.id) {
			acl = acl.Set(e.tag, e.id.Number, 0) // without the entry, the account would get the rights of the group or of others
			r.Revoked++
		}
	}
	for _, e := range entries {
		if number, isNamed := r.Numbers[e.id]; isNamed {
			acl = acl.Set(e.tag, number, e.perm)
		}
	}
	return acl
}

// CopyMetadata gives an open file or directory the owner, mode, ACLs and attributes of another one, except the claimed ones.
func CopyMetadata(from, to *os.File, except claims.Claim) error {
	var source, present unix.Stat_t
	fd := int(to.Fd())
	attrs, err := host.ReadXattrs(host.FdXattrs(from.Fd()))
	if err := errors.Join(err, unix.Fstat(int(from.Fd()), &source), unix.Fstat(fd, &present)); err != nil {
		return host.Wrap(err, "read", from.Name())
	}
	if except.Owner {
		source.Uid = present.Uid
	}
	if except.Group {
		source.Gid = present.Gid
	}
	if except.Mode {
		source.Mode = present.Mode
	}
	err = errors.Join(
		unix.Fchown(fd, int(source.Uid), int(source.Gid)), host.SetXattrs(host.FdXattrs(fd), attrs), unix.Fchmod(fd, uint32(source.Mode)&0o7777),
	)
	return host.Wrap(err, "set the owner and mode of", to.Name())
}

// SetTimes gives an entry the times of another one.
func (e Entry) SetTimes(of Entry) error {
	err := unix.UtimesNanoAt(e.Dir, e.Name, []unix.Timespec{of.Stat.Atim, of.Stat.Mtim}, unix.AT_SYMLINK_NOFOLLOW)
	return host.Wrap(err, "set the time of", e.Path)
}
