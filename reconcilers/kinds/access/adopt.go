package access

import (
	"context"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Adopt returns the attributes that declare an existing ACL entry. id is PATH:user:NAME or PATH:group:NAME.
func (grants) Adopt(_ context.Context, w *port.World, id string) (scrolls.Attrs, error) {
	text := strings.TrimPrefix(id, Kind.Name+":")
	parts := scrolls.Key(Kind.Name + ":" + text).Parts()
	if len(parts) != 3 || (parts[1] != "user" && parts[1] != "group") {
		return nil, port.Refuse("name the path and whom the entry is for, like %q", "/srv/data:user:backup")
	}
	a := scrolls.Attrs{"path": parts[0], parts[1]: parts[2], "perms": "r"}
	if err := port.RefuseFirst(check(a)); err != nil {
		return nil, err
	}
	g := &scrolls.Glyph{Kind: Kind.Name, Attrs: a}
	tag, who, err := granteeID(w, g)
	if err != nil {
		return nil, port.Refuse("%v", err)
	}
	at, _, err := resolve(w, g)
	if err != nil {
		return nil, port.Refuse("%v", err)
	}
	p, _, err := readACLs(w.Host, w.Dirs, at.Real)
	if err != nil {
		return nil, err
	}
	perm := p.Access.Perm(tag, who)
	if perm < 0 {
		return nil, port.Refuse("its ACL has no entry for the %s %s", parts[1], host.Quoted(parts[2]))
	}
	if perm&^p.Access.Mask() != 0 {
		return nil, port.Refuse("the mask of its ACL keeps a part of the entry from it; golem would widen that")
	}
	a["perms"] = strings.ReplaceAll(host.PermText(perm), "-", "")
	if perm == 0 {
		return nil, port.Refuse("the entry grants nothing, which golem does not declare")
	}
	if p.Default != nil && p.Default.Perm(tag, who) == perm && perm&^p.Default.Mask() == 0 {
		a["default"] = true
	}
	return a, nil
}
