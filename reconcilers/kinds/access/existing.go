package access

import (
	"encoding/json"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// Grants holds golem's entries in the access ACL and the default ACL of one path.
type Grants struct {
	Access, Default []host.Grant
}

// On returns the ACL entries that golem has added to a path, according to the journal.
func On(w *port.World, path string) (Grants, error) {
	type index struct {
		at  map[string]Grants
		err error
	}
	all := port.Remember(w, "grants", func() *index {
		in := &index{at: map[string]Grants{}}
		for _, rec := range w.RecordsOf(Sort) {
			if in.err == nil {
				in.err = indexGrants(in.at, rec)
			}
		}
		return in
	})
	return all.at[path], all.err
}

// indexGrants adds the ACL entries in the journal record of one access glyph to the given map, which is keyed by path.
func indexGrants(at map[string]Grants, rec *state.Record) error {
	var left, found State
	if len(rec.After) == 0 {
		return nil
	}
	if err := json.Unmarshal(rec.After, &left); err != nil {
		return err
	}
	if !port.IsUnknown(rec.Found) {
		if err := json.Unmarshal(rec.Found, &found); err != nil {
			return err
		}
	}
	before := map[string]pathACLs{}
	for _, p := range found.Paths {
		before[string(p.Path)] = p
	}
	hasDefault := len(rec.Layers) > 0 && declaresDefault(rec.Layers[0].Glyph)
	for _, p := range left.Paths {
		was, ok := before[string(p.Path)]
		access, defaults := grantOf(rec.Resource, left, p, was, ok)
		all := at[string(p.Path)]
		if access.Perm >= 0 {
			all.Access = append(all.Access, access)
		}
		if defaults.Perm >= 0 && hasDefault {
			all.Default = append(all.Default, defaults)
		}
		at[string(p.Path)] = all
	}
	return nil
}

// grantOf returns the entries that one glyph wrote into a path's access ACL and default ACL. The argument left has the
// ACLs that golem last wrote. If known is true, the argument found supplies the permissions and masks from before golem.
func grantOf(by string, s State, left, found pathACLs, known bool) (access, defaults host.Grant) {
	access = host.Grant{Tag: s.Tag, ID: s.ID, Perm: left.Access.Perm(s.Tag, s.ID), Found: -1, Mask: -1, By: by}
	defaults = host.Grant{Tag: s.Tag, ID: s.ID, Perm: left.Default.Perm(s.Tag, s.ID), Found: -1, Mask: host.NoList, By: by}
	if known {
		access.Found, access.Mask = found.Access.Perm(s.Tag, s.ID), found.Access.Mask()
		defaults.Found, defaults.Mask = found.Default.Perm(s.Tag, s.ID), host.MaskOf(found.Default)
	}
	return access, defaults
}

// MasksBeneath returns the masks that a path's ACLs would have without the entries that golem added. If a file or
// directory glyph manages the path, these are the masks that it last applied. Otherwise they are the masks from before golem.
func MasksBeneath(w *port.World, path string, on Grants) (access, defaults int, err error) {
	access, defaults = -1, host.NoList
	if len(on.Access) > 0 {
		access = on.Access[0].Mask
	}
	if len(on.Default) > 0 {
		defaults = on.Default[0].Mask
	}
	rec := w.Record(port.PathSort, path)
	if rec == nil || len(rec.After) == 0 {
		return access, defaults, nil
	}
	var left port.PathAfter
	if err := json.Unmarshal(rec.After, &left); err != nil {
		return access, defaults, err
	}
	if left.Node.Type != host.File && left.Node.Type != host.Dir {
		return access, defaults, nil
	}
	a, d, err := nodeACLs(left.Node)
	return a.Mask(), host.MaskOf(d), err
}

// nodeACLs returns the access ACL and the default ACL of a node. A missing default ACL is nil.
func nodeACLs(n host.Node) (access, defaults host.ACL, err error) {
	if data, ok := n.Xattrs[host.ACLDefault]; ok {
		defaults, err = host.ParseACL(data)
	}
	return host.NodeACL(n), defaults, err
}

// ownGrants returns all ACL entries that golem added to a path, and then the subset that belongs only to v's glyph.
func ownGrants(w *port.World, v view, path string, p pathACLs) (on Grants, own Grants, err error) {
	if on, err = On(w, path); err != nil {
		return on, own, err
	}
	found, known := v.Found.at(path)
	left, was := v.Left.at(path)
	switch {
	case !was && len(v.Set) > 0:
		return on, own, nil // the path does not have this grant yet
	case !was:
		left = p // a newer file, which inherited the entry from golem's default ACL
	}
	a, d := grantOf(v.Resource, v.Left, left, found, known && !v.First())
	add := func(all []host.Grant, g host.Grant, there bool) (on, own []host.Grant) {
		at := slices.IndexFunc(all, func(o host.Grant) bool { return o.By == g.By })
		if at < 0 && there {
			at, all = len(all), append(slices.Clone(all), g)
		}
		isShared := slices.ContainsFunc(all, func(o host.Grant) bool { return o.By != g.By && o.Tag == g.Tag && o.ID == g.ID })
		if at < 0 || isShared { // another glyph now manages the same entry
			return all, nil
		}
		return all, all[at : at+1]
	}
	on.Access, own.Access = add(on.Access, a, a.Perm >= 0)
	on.Default, own.Default = add(on.Default, d, d.Perm >= 0 && declaresDefault(v.Old))
	return on, own, nil
}

// regranted returns a path's ACLs without the old entry of v's glyph. The optional callback then adds the new entry.
// golem's other entries are removed and added again, which recomputes the mask without losing somebody else's chmod.
func regranted(w *port.World, v view, p pathACLs, give func(access, defaults host.ACL) (host.ACL, host.ACL)) (pathACLs, error) {
	path := string(p.Path)
	on, own, err := ownGrants(w, v, path, p)
	if err != nil {
		return p, err
	}
	ma, md, err := MasksBeneath(w, path, on)
	if err != nil {
		return p, err
	}
	again := func(a, had host.ACL, all, own []host.Grant) host.ACL {
		for _, g := range all {
			if perm := had.Perm(g.Tag, g.ID); perm >= 0 && !slices.Contains(own, g) {
				if a == nil {
					a = had.Base()
				}
				a = a.Put(g.Tag, g.ID, perm)
			}
		}
		return a
	}
	p.Access = again(p.Access.Strip(on.Access, on.Access, ma), p.Access, on.Access, own.Access)
	p.Default = again(host.StripDefault(p.Default, on.Default, on.Default, md), p.Default, on.Default, own.Default)
	if give != nil {
		p.Access, p.Default = give(p.Access, p.Default)
	}
	return p, nil
}

// beforeGolem returns a path's ACLs from before golem added a grant to it, or managed it as a file or directory.
func beforeGolem(w *port.World, p pathACLs) (pathACLs, error) {
	path := string(p.Path)
	if rec := w.Record(port.PathSort, path); rec != nil {
		found, err := port.FoundAt(path, rec)
		if err != nil {
			return p, err
		}
		if (found.Type == host.Dir) == p.Dir && (found.Type == host.Dir || found.Type == host.File) {
			p.Access, p.Default, err = nodeACLs(found)
			return p, err
		}
	}
	on, err := On(w, path)
	if err != nil {
		return p, err
	}
	ma, md, err := MasksBeneath(w, path, on)
	if err != nil {
		return p, err
	}
	p.Access, p.Default = p.Access.Strip(on.Access, on.Access, ma), host.StripDefault(p.Default, on.Default, on.Default, md)
	return p, nil
}
