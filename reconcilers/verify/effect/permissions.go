package effect

import (
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/host/rootfs"
)

// The permission bits of one user, group or class.
const (
	mayRead   = 4
	maySearch = 1
)

// An identity holds the credentials with which a process opens files.
type identity struct {
	uid      int
	groups   []int // the primary group comes first
	readsAll bool  // a capability overrides the permissions, as it does for root
}

// identityOf reads a process's credentials. exists is false if the process has ended.
func identityOf(p proc.Process) (id identity, exists bool) {
	const fileSystemID, overrides = 3, 1<<1 | 1<<2 // CAP_DAC_OVERRIDE and CAP_DAC_READ_SEARCH
	numbers := map[string][]int{}
	for line := range strings.Lines(p.Read("status")) {
		name, values, _ := strings.Cut(line, ":")
		if name == "CapEff" {
			capabilities, err := strconv.ParseUint(strings.TrimSpace(values), 16, 64)
			id.readsAll = err != nil || capabilities&overrides != 0
		}
		for value := range strings.FieldsSeq(values) {
			if number, err := strconv.Atoi(value); err == nil {
				numbers[name] = append(numbers[name], number)
			}
		}
	}
	if len(numbers["Uid"]) <= fileSystemID || len(numbers["Gid"]) <= fileSystemID {
		return id, false
	}
	id.uid, id.groups = numbers["Uid"][fileSystemID], append([]int{numbers["Gid"][fileSystemID]}, numbers["Groups"]...)
	return id, true
}

// identitiesOf returns the credentials of a unit's processes.
func identitiesOf(root rootfs.Root, unit string) (all []identity) {
	for _, p := range processesOf(root, unit) {
		if id, exists := identityOf(p); exists {
			all = append(all, id)
		}
	}
	return all
}

// permissions decide who may use a file or directory.
type permissions struct {
	uid, gid int
	acl      host.ACL
	isDir    bool
}

func permissionsOf(n host.Node) permissions {
	return permissions{n.UID, n.GID, host.NodeACL(n), n.Type == host.Dir}
}

// permissionsAfter returns the permissions that a path has once golem has changed it. The node to may leave attributes open.
func permissionsAfter(from, to host.Node) permissions {
	if to.UID == host.Any {
		to.UID = from.UID
	}
	if to.GID == host.Any {
		to.GID = from.GID
	}
	if to.Mode == host.Any {
		to.Mode = from.Mode
	}
	if to.Xattrs == nil {
		to.Xattrs = host.WithMode(from.Xattrs, to.Mode)
	}
	return permissionsOf(to)
}

// readPermissions returns the permissions that a path has now. It follows links.
func readPermissions(root rootfs.Root, file string) (p permissions, exists bool) {
	var st unix.Stat_t
	if unix.Stat(root.Path(file), &st) != nil {
		return p, false
	}
	mode := int(st.Mode)
	p = permissions{int(st.Uid), int(st.Gid), host.ModeACL(mode), mode&unix.S_IFMT == unix.S_IFDIR}
	data := make([]byte, 4096)
	if size, err := unix.Getxattr(root.Path(file), host.ACLAccess, data); err == nil { // most paths have no ACL
		p.acl = host.NodeACL(host.Node{Mode: mode, Xattrs: map[string][]byte{host.ACLAccess: data[:size]}})
	}
	return p, true
}

func (p permissions) equal(other permissions) bool {
	return p.uid == other.uid && p.gid == other.gid && slices.Equal(p.acl, other.acl)
}

// allow reports whether a process gets all of some permission bits, by the algorithm of acl(5).
func (p permissions) allow(id identity, bits int) bool {
	mode, mask := p.acl.Mode(0), p.acl.Mask() // a missing mask is -1, which has all bits
	grants := func(perm int) bool { return perm&mask&bits == bits }
	named := p.acl.Perm(host.ACLUser, uint32(id.uid))
	switch {
	case id.readsAll:
		return true
	case id.uid == p.uid:
		return mode>>6&bits == bits
	case named >= 0:
		return grants(named)
	}
	var ofGroups []int
	for _, gid := range id.groups {
		if gid == p.gid {
			ofGroups = append(ofGroups, p.acl.Perm(host.ACLGroupObj, host.NoID))
		}
		if perm := p.acl.Perm(host.ACLGroup, uint32(gid)); perm >= 0 {
			ofGroups = append(ofGroups, perm)
		}
	}
	if len(ofGroups) > 0 {
		return slices.ContainsFunc(ofGroups, grants)
	}
	return mode&bits == bits
}

// A permissionView is the host with other permissions for some paths, like those before or after a run.
type permissionView struct {
	root     rootfs.Root
	replaced map[string]permissions
}

func (v permissionView) of(file string) (p permissions, exists bool) {
	if p, isReplaced := v.replaced[file]; isReplaced {
		return p, true
	}
	return readPermissions(v.root, file)
}

// canRead reports whether any of some processes can read a path. A path that does not exist yet denies nothing. A
// directory must be listable only in /etc, where servers include the files that they find.
func (v permissionView) canRead(ids []identity, file string) bool {
	return slices.ContainsFunc(ids, func(id identity) bool {
		denies := func(at string) bool {
			p, exists := v.of(at)
			bits := maySearch
			if !p.isDir {
				bits = mayRead
			} else if at == file && host.Beneath(file, "/etc") {
				bits |= mayRead
			}
			return exists && !p.allow(id, bits)
		}
		return !slices.ContainsFunc(append(host.Ancestors(file), file), denies)
	})
}
