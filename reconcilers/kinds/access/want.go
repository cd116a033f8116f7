package access

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// A turn holds the working state while the ACL changes of one access glyph are planned.
type turn struct {
	w    *port.World
	v    view
	args arguments
	// at is the glyph's path, with links resolved.
	at port.Place
	to target
	// The field found holds the ACLs from before golem, and the field keeps holds the ACLs after this run. Both are saved
	// in the journal, and omit paths that the glyph no longer covers.
	found, keeps State
	// lacking counts the paths whose ACLs have to change.
	lacking int
	// more holds extra phrases for the plan's text, such as who else gains access to the declared path.
	more []string
}

// Want plans the ACLs of every path that the grant covers, or covered before.
func (grants) Want(_ context.Context, w *port.World, v view) (target, error) {
	args := argumentsOf(v.Glyph.Attrs)
	if v.Now.Awaits != "" {
		if err := passwd.CheckOrder(w, v.Glyph, args.granteeType, args.grantee, map[string]string{"path": args.path}); err != nil {
			return target{}, err
		}
		return awaitedGrant(w, v), nil
	}
	t := &turn{w: w, v: v, args: args, to: target{Effect: port.EffectWrite, SawBeyond: true, Volatile: args.recursive}}
	at, _, err := resolve(w, v.Glyph)
	if err != nil {
		return t.to, err
	}
	t.at = at
	t.to.To = State{Tag: v.Now.Tag, ID: v.Now.ID}
	t.found, t.keeps = t.to.To, t.to.To
	for _, p := range v.Now.Paths {
		if err := t.path(p); err != nil {
			return t.to, err
		}
	}
	t.to.Found, t.to.Record = &t.found, &t.keeps
	t.to.Reason = t.reason()
	// Journal a planned change even if nothing is left to write, because another glyph has just widened the ACL's mask.
	// Otherwise golem would not know that this glyph covers the path, and would narrow the mask when the other glyph is removed.
	t.to.Journals = v.Planned != nil && v.Planned.Acts
	return t.to, nil
}

// path plans the ACLs of one path: it adds the glyph's entry if the glyph covers the path, and otherwise removes it.
func (t *turn) path(p pathACLs) error {
	path := string(p.Path)
	var next pathACLs
	var err error
	if path == t.at.Real || (t.args.recursive && host.Beneath(path, t.at.Real)) {
		next, err = t.declared(p)
	} else {
		next, err = regranted(t.w, t.v, p, nil)
	}
	if err != nil {
		return err
	}
	t.to.To.Paths = append(t.to.To.Paths, next)
	// Changing the ACL does not conflict with a file or directory glyph on this path, which ignores golem's entries.
	t.to.Touches = append(t.to.Touches, path)
	if next.same(p) {
		return nil
	}
	t.lacking++
	if path == t.at.Real {
		t.more = grantRemarks(t.w, t.v, p.Access, next.Access)
	}
	if t.lacking > 1 {
		return nil
	}
	if err := mayGrant(t.w, path); err != nil {
		return &port.AttrError{Attr: "path", Summary: "Access cannot be granted here", Err: err}
	}
	return nil
}

// declared returns a path's ACLs with the glyph's entry, and records the original ACLs.
func (t *turn) declared(p pathACLs) (pathACLs, error) {
	was, ok := t.v.Found.at(string(p.Path))
	if !ok || t.v.First() {
		var err error
		if was, err = beforeGolem(t.w, p); err != nil {
			return p, err
		}
	}
	next, err := t.grantAt(was, p)
	t.found.Paths = append(t.found.Paths, was)
	t.keeps.Paths = append(t.keeps.Paths, next)
	return next, err
}

// reason describes the grant for the plan.
func (t *turn) reason() string {
	parts := append([]string{grantText(t.args) + onText(t.args, len(t.v.Now.Paths))}, t.more...)
	switch {
	case t.lacking == 0:
		parts = append(parts, "already correct")
	case t.lacking == 1 || t.v.Old == nil:
	case Kind.CID(t.v.Old) != Kind.CID(t.v.Glyph):
		parts = append(parts, fmt.Sprintf("%d paths change", t.lacking))
	default:
		parts = append(parts, fmt.Sprintf("%d paths are not as declared", t.lacking))
	}
	text := strings.Join(parts, "; ")
	if len(t.at.Via) > 0 {
		text += "; through the link " + host.Quoted(t.at.Via[0]) + ", on " + host.Quoted(t.at.Real)
	}
	return text
}

// awaitedGrant plans a grant whose user, group or path an earlier glyph must still create.
func awaitedGrant(w *port.World, v view) target {
	to := target{Effect: port.EffectWrite, SawBeyond: true, To: State{Tag: host.ACLUser}}
	to.Reason = grantText(argumentsOf(v.Glyph.Attrs)) + "; the " + v.Now.Awaits + " is not there yet, so only apply knows what changes"
	if _, _, to.Missing = granteeID(w, v.Glyph); to.Missing == nil {
		_, _, to.Missing = resolve(w, v.Glyph)
	}
	return to
}

// grantText returns a text like "grants user backup rx".
func grantText(args arguments) string {
	return "grants " + args.granteeType + " " + host.Quoted(args.grantee) + " " + args.perms
}

// onText describes the scope of a recursive or default grant with n paths. It returns "" for other grants.
func onText(args arguments, n int) string {
	text := ""
	if args.recursive {
		text = " on it and all beneath (" + phrases.Counted(n, "path") + ")"
	}
	if args.isDefault {
		text += ", and on what is made there later"
	}
	return text
}

// mayGrant returns an error if a read-only file system, or a flag like immutable, prevents changing a path's ACLs.
func mayGrant(w *port.World, path string) error {
	dir, name := host.Split(path)
	fd, err := w.Dirs.Fd(dir)
	if err != nil {
		return fmt.Errorf("open %s: %w", host.Quoted(dir), err)
	}
	if err := unix.Faccessat(fd, name, unix.W_OK, unix.AT_EACCESS|unix.AT_SYMLINK_NOFOLLOW); errors.Is(err, unix.EROFS) {
		return fmt.Errorf("change %s: %w", host.Quoted(path), err)
	}
	f, err := unix.Openat(fd, name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil // setting an ACL needs no read permission
	}
	defer unix.Close(f)
	return host.CheckFlags(path, host.Node{Flags: host.ReadFlags(f)})
}

// grantAt returns a path's ACLs with the glyph's entry. They are unchanged if the entry exists and the mask does not
// restrict it. A new default ACL starts with the path's original permissions for owner, group and others.
func (t *turn) grantAt(found, p pathACLs) (pathACLs, error) {
	v, s := t.v, t.v.Now
	perm, inherits := t.args.permBits(p.Dir, p.Access), t.args.isDefault && p.Dir
	perDefault := t.args.permBits(true, p.Access)
	shows := func(a host.ACL, perm int) bool { return a.Perm(s.Tag, s.ID) == perm && perm&^a.Mask() == 0 }
	dropsDefault := p.Dir && !inherits && declaresDefault(v.Old)
	changesGrantee := !v.First() && (v.Left.Tag != s.Tag || v.Left.ID != s.ID)
	hasDefault := p.Default != nil && shows(p.Default, perDefault)
	isGranted := shows(p.Access, perm) && (!inherits || hasDefault)
	if isGranted && !dropsDefault && !changesGrantee {
		return p, nil
	}
	return regranted(t.w, v, p, func(a, d host.ACL) (host.ACL, host.ACL) {
		if inherits {
			if d == nil {
				d = found.Access.Base()
			}
			d = d.Put(s.Tag, s.ID, perDefault)
		}
		return a.Put(s.Tag, s.ID, perm), d
	})
}

// grantRemarks returns the plan's remarks about a changed ACL: the previous entry, and the other users and groups that
// gain permissions from a wider mask.
func grantRemarks(w *port.World, v view, old, is host.ACL) []string {
	s := v.Now
	var more []string
	switch had, has := old.Perm(s.Tag, s.ID), is.Perm(s.Tag, s.ID); {
	case had >= 0 && had != has:
		more = append(more, "it had "+host.PermText(had))
	case had < 0 && v.Old != nil:
		more = append(more, "its entry was removed")
	case had >= 0 && had&^old.Mask() != 0:
		more = append(more, "the mask kept "+strings.ReplaceAll(host.PermText(had&^old.Mask()), "-", "")+" from it")
	}
	for _, e := range is {
		isOwn := e.Tag == s.Tag && e.ID == s.ID
		obeysMask := e.Tag == host.ACLUser || e.Tag == host.ACLGroup || e.Tag == host.ACLGroupObj
		if isOwn || !obeysMask || old.Mask() < 0 {
			continue
		}
		who := "the file's own group"
		switch e.Tag {
		case host.ACLUser:
			who = "user " + host.Quoted(w.Host.UserName(int(e.ID)))
		case host.ACLGroup:
			who = "group " + host.Quoted(w.Host.GroupName(int(e.ID)))
		}
		if gains := int(e.Perm) & is.Mask() &^ old.Mask(); gains != 0 {
			more = append(more, who+" gains "+strings.ReplaceAll(host.PermText(gains), "-", "")+", which the mask kept from it")
		}
	}
	return more
}

// Undeclare plans the undo of a grant that was removed from the scroll.
func (grants) Undeclare(_ context.Context, w *port.World, v view) (target, error) {
	args := argumentsOf(v.Glyph.Attrs)
	grantee := args.granteeType + " " + host.Quoted(args.grantee)
	to := target{Effect: port.EffectRestore, SawBeyond: true, To: v.Now, Volatile: args.recursive}
	to.To.Paths = slices.Clone(v.Now.Paths)
	for i, p := range v.Now.Paths {
		next, err := regranted(w, v, p, nil)
		if err != nil {
			return to, err
		}
		to.To.Paths[i] = next
		to.Touches = append(to.Touches, string(p.Path))
	}
	if len(v.Now.Paths) == 0 {
		to.Reason = "the path no longer exists"
		if off := place.MovedOff(w, path.Join(args.path, "in it")); off != "" {
			to.Reason = "left as it is: " + off
		}
		return to, nil
	}
	to.Reason, to.Verb = "what golem granted to "+grantee, "remove"
	if was, ok := v.Found.at(string(v.Now.Paths[0].Path)); ok {
		if perm := was.Access.Perm(v.Left.Tag, v.Left.ID); perm >= 0 {
			to.Reason, to.Verb = grantee+" has "+host.PermText(perm)+" again, as before golem", ""
		}
	}
	if n := len(v.Now.Paths); n > 1 {
		to.Reason += fmt.Sprintf(", on %d paths", n)
	}
	return to, nil
}
