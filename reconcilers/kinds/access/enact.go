package access

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// Enact writes the planned ACLs of each path. If somebody changed an ACL since the plan, it changes only golem's entry.
func (grants) Enact(ctx context.Context, w *port.World, _ port.Store, m change) error {
	if m.To.Paths == nil && m.From.Awaits != "" && !m.Undo {
		return errors.New("what was not there at plan is not there now")
	}
	for _, next := range m.To.Paths {
		path := string(next.Path)
		was, ok := m.From.at(path)
		if !ok || was.same(next) {
			continue
		}
		now, there, err := readACLs(w.Host, w.Dirs, path)
		if err != nil {
			return fmt.Errorf("read the ACL of %s: %w", host.Quoted(path), err)
		}
		if !there {
			continue // the path was deleted, and its ACL with it
		}
		if !now.same(was) {
			next = merged(m, now, was, next)
		}
		if now.same(next) {
			continue
		}
		if err := setLists(w.Host, w.Dirs, now, next); err != nil {
			return fmt.Errorf("set the ACL of %s: %w", host.Quoted(path), err)
		}
	}
	return nil
}

// merged applies the planned change of golem's entry to a path's current ACLs (now), and keeps the changes that somebody
// else made since the plan. The last two arguments are the ACLs that the plan saw, and those that it meant to write.
func merged(m change, now, was, next pathACLs) pathACLs {
	one := func(a, was, next host.ACL, isDefault bool) host.ACL {
		if slices.Equal(a, was) || slices.Equal(a, next) { // an interrupted attempt may already have written this ACL
			return next
		}
		for _, s := range []State{m.From, m.To} {
			had, gets := was.Perm(s.Tag, s.ID), next.Perm(s.Tag, s.ID)
			restoresEntry := m.Undo && had < 0
			switch {
			case had == gets || (a == nil && gets < 0):
			case gets >= 0 && (!m.Reverse || restoresEntry):
				if a == nil {
					a = next.Base()
				}
				a = a.Put(s.Tag, s.ID, gets)
			case isDefault:
				own := []host.Grant{{Tag: s.Tag, ID: s.ID, Perm: had, Found: gets, Mask: host.MaskOf(next)}}
				a = host.StripDefault(a, own, own, host.MaskOf(next))
			default:
				own := []host.Grant{{Tag: s.Tag, ID: s.ID, Perm: had, Found: gets, Mask: next.Mask()}}
				a = a.Strip(own, own, next.Mask())
			}
		}
		return a
	}
	now.Access, now.Default = one(now.Access, was.Access, next.Access, false), one(now.Default, was.Default, next.Default, true)
	return now
}

// setLists writes a path's new access ACL and default ACL, each only if it changes. An access ACL never needs removing:
// if it has only the entries for owner, group and others, the kernel stores it as a plain file mode.
func setLists(h *host.Host, d *host.Dirs, now, next pathACLs) error {
	path := string(next.Path)
	dir, name := host.Split(path)
	fd, err := d.Fd(dir)
	if err != nil {
		return err
	}
	x := host.LinkXattrs{Path: host.ProcPath(fd, name)}
	if !slices.Equal(now.Access, next.Access) {
		if err := h.MayChange("acl", path); err != nil {
			return err
		}
		if err := x.Set(host.ACLAccess, next.Access.Bytes()); err != nil {
			return err
		}
	}
	if slices.Equal(now.Default, next.Default) {
		return nil
	}
	if err := h.MayChange("default acl", path); err != nil {
		return err
	}
	if next.Default != nil {
		return x.Set(host.ACLDefault, next.Default.Bytes())
	}
	if err := x.Remove(host.ACLDefault); !errors.Is(err, unix.ENODATA) {
		return err
	}
	return nil
}
