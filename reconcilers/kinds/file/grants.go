package file

import (
	"fmt"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/access"
	"golem/reconcilers/port"
)

// stripGrants removes the ACL entries that "access" glyphs added from o.current, so that they do not look like manual
// changes. regrant adds them back to the desired state.
func (o *observer) stripGrants() error {
	o.onHost = o.current
	if o.current.Type != host.File && o.current.Type != host.Dir {
		return nil
	}
	on, err := access.On(o.w, o.Resource)
	if err != nil || len(on.Access)+len(on.Default) == 0 {
		return err
	}
	o.grants = on
	ma, md, err := access.MasksBeneath(o.w, o.Resource, on)
	if err != nil {
		return err
	}
	access, standard := host.NodeACL(o.current), host.ACL(nil)
	if data, ok := o.current.Xattrs[host.ACLDefault]; ok {
		if standard, err = host.ParseACL(data); err != nil {
			return err
		}
	}
	o.current = o.current.WithACLs(access.Strip(on.Access, on.Access, ma), host.StripDefault(standard, on.Default, on.Default, md))
	return nil
}

// regrant adds the ACL entries of "access" glyphs back to the desired state, with the permissions that they have on the host.
func (o *observed) regrant(want host.Node) host.Node {
	if len(o.grants.Access)+len(o.grants.Default) == 0 || (want.Type != host.File && want.Type != host.Dir) {
		return want
	}
	if host.Differs(o.current, want) == "" {
		return o.onHost // at most the mask differs, and somebody else set that
	}
	had, access := host.NodeACL(o.onHost), host.NodeACL(want)
	for _, g := range o.grants.Access {
		if perm := had.Perm(g.Tag, g.ID); perm >= 0 {
			access = access.Put(g.Tag, g.ID, perm)
		}
	}
	var standard host.ACL
	if data, ok := want.Xattrs[host.ACLDefault]; ok {
		if a, err := host.ParseACL(data); err == nil {
			standard = a
		}
	}
	if want.Type == host.Dir {
		was, err := host.ParseACL(o.onHost.Xattrs[host.ACLDefault])
		for _, g := range o.grants.Default {
			if perm := was.Perm(g.Tag, g.ID); err == nil && perm >= 0 {
				if standard == nil {
					standard = was.Base()
				}
				standard = standard.Put(g.Tag, g.ID, perm)
			}
		}
	}
	return want.WithACLs(access, standard)
}

// warnOfMaskedACL warns if a declared mode takes permissions from the users and groups that a path's ACL names.
func warnOfMaskedACL(w *port.World, t *port.Turn) {
	from, to := t.Replacement.From, t.Replacement.To
	if len(t.Set) == 0 || from.Type != to.Type || to.Mode == host.Any {
		return
	}
	lost := (from.Mode &^ to.Mode) >> 3 & 7 // with an ACL, the group's digit is the mask
	var masked host.ACL
	for _, entry := range host.NodeACL(from) {
		if (entry.Tag == host.ACLUser || entry.Tag == host.ACLGroup) && int(entry.Perm)&lost != 0 {
			masked = append(masked, entry)
		}
	}
	if len(masked) > 0 {
		t.Warnings = append(t.Warnings, port.Warning{Argument: "mode", Message: fmt.Sprintf(
			"This mode also takes permissions from %s in the path's ACL. To keep them, leave the group's digit as it is.", masked.Text(w.Host))})
	}
}
