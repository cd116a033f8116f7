package original

import (
	"bytes"
	"maps"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A file's privileges are its setuid bit, its setgid bit and its capabilities. An undo that restores a mode or an owner,
// and leaves the content, must not give them to bytes that another user has written.
const (
	setUID         = 0o4000
	setGID         = 0o2000
	capabilityAttr = "security.capability"
)

// PrivilegesWithheld is the plan's remark on a file that LimitPrivileges has changed.
const PrivilegesWithheld = "no setuid or setgid bit and no capabilities return, because the content has changed"

// HasSetID reports whether n is a file with a setuid or setgid bit.
func HasSetID(n host.Node) bool {
	return n.Type == host.File && n.Mode != host.Any && n.Mode&(setUID|setGID) != 0
}

// LimitPrivileges returns the node want without the privileges that its content has no right to, and reports whether it
// took any away. The privileges that the file has now may stay. Those of the earlier state, was, may return to the
// same content, or to the content that the installed package ships at the path.
func LimitPrivileges(w *port.World, path string, want, was, now host.Node) (_ host.Node, isLimited bool, err error) {
	if want.Type != host.File || (!HasSetID(want) && want.Xattrs[capabilityAttr] == nil) {
		return want, false, nil
	}
	keeps := privilegesFrom(now, want, w.Host.UID)
	if host.MetaDiffers(want, keeps.limit(want)) == "" {
		return want, false, nil
	}
	isTrusted := want.Hash == was.Hash
	if !isTrusted && want.Hash == now.Hash {
		if isTrusted, err = isShipped(w, path, now); err != nil {
			return want, false, err
		}
	}
	if isTrusted {
		returns := privilegesFrom(was, want, w.Host.UID)
		keeps = privileges{keeps.bits | returns.bits, keeps.hasCapabilities || returns.hasCapabilities}
	}
	limited := keeps.limit(want)
	return limited, host.MetaDiffers(want, limited) != "", nil
}

// privileges says which of its privileges a file may have.
type privileges struct {
	bits            int
	hasCapabilities bool
}

// privilegesFrom returns the privileges that the state from can pass to the state want. Any user can set the bits of its own
// file, so a bit passes to another owner or group only from a file of root or of golem's own user.
func privilegesFrom(from, want host.Node, ownUID int) (p privileges) {
	if from.Type != host.File {
		return p
	}
	isRoots := from.UID == 0 || from.UID == ownUID
	if isRoots || want.UID == from.UID || want.UID == host.Any {
		p.bits |= from.Mode & setUID
	}
	if isRoots || want.GID == from.GID || want.GID == host.Any {
		p.bits |= from.Mode & setGID
	}
	p.hasCapabilities = bytes.Equal(from.Xattrs[capabilityAttr], want.Xattrs[capabilityAttr])
	return p
}

func (p privileges) limit(n host.Node) host.Node {
	if n.Mode != host.Any {
		n.Mode &^= (setUID | setGID) &^ p.bits
	}
	if !p.hasCapabilities && n.Xattrs != nil {
		n.Xattrs = maps.Clone(n.Xattrs)
		delete(n.Xattrs, capabilityAttr)
	}
	return n
}

// isShipped reports whether the file n, which is at the path now, has the content that an installed package ships there.
func isShipped(w *port.World, path string, n host.Node) (bool, error) {
	note, err := Find(w, path, n)
	if note == nil || err != nil {
		return false, err
	}
	return HasSum(w, path, n, note.Sum)
}
