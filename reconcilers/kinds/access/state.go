package access

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// grants implements single.Resource for golem's ACL entries.
type grants struct{}

// Reconciler manages the ACL entries of the kind "access".
var Reconciler = single.New[State](&Kind, grants{})

// Short names for the generic types of package single.
type (
	view   = single.View[State]
	target = single.Target[State]
	change = single.Change[State]
)

// A State holds the user or group of one access glyph, and the ACLs of all paths that it covers. The State saved for an
// undo omits every entry that golem added, even for other glyphs. The journal stores it as JSON: do not change the tags.
type State struct {
	Tag   uint16     `json:"tag,omitempty"`
	ID    uint32     `json:"id,omitempty"`
	Paths []pathACLs `json:"paths,omitempty"`
	// Awaits names the prerequisite that an earlier glyph must still create: "user", "group" or "path".
	Awaits string `json:"awaits,omitempty"`
}

// at returns the ACLs of one path.
func (s State) at(path string) (pathACLs, bool) {
	i := slices.IndexFunc(s.Paths, func(p pathACLs) bool { return string(p.Path) == path })
	if i < 0 {
		return pathACLs{}, false
	}
	return s.Paths[i], true
}

// A pathACLs holds the ACLs of one path. For a path without an access ACL, Access has the three entries of its mode.
type pathACLs struct {
	Path    host.Bytes `json:"path"`
	Dir     bool       `json:"dir,omitempty"`
	Access  host.ACL   `json:"access"`
	Default host.ACL   `json:"default,omitempty"` // nil for none
}

// same reports whether two paths have the same ACLs.
func (p pathACLs) same(q pathACLs) bool {
	return slices.Equal(p.Access, q.Access) && slices.Equal(p.Default, q.Default)
}

func (grants) Name(g *scrolls.Glyph) string {
	args := argumentsOf(g.Attrs)
	return args.path + " " + args.granteeType + ":" + args.grantee
}

// Preload reports duplicates: two glyphs that, on this host, resolve to the same real path and the same uid or gid.
func (grants) Preload(_ context.Context, w *port.World, glyphs []*scrolls.Glyph, _ []string) ([]port.Mistake, error) {
	first := map[string]*scrolls.Glyph{}
	var mistakes []port.Mistake
	for _, g := range glyphs {
		at, err := w.Resolve(argumentsOf(g.Attrs).path, true)
		tag, id, err2 := granteeID(w, g)
		if err != nil || err2 != nil {
			continue // these errors are reported later, when the glyph is planned
		}
		name := fmt.Sprintf("%s %d %d", at.Real, tag, id)
		if other := first[name]; other != nil {
			mistakes = append(mistakes, port.Mistake{Glyph: g, Other: other, Problem: scrolls.Problem{
				Attr: "path", Summary: "Duplicate access grant",
				Detail: "Both are about " + host.Quoted(at.Real) + " and the same " + whom(tag) + " on this host. Remove one of the two.",
			}})
			continue
		}
		first[name] = g
	}
	return mistakes, nil
}

// whom returns "user" or "group" for the tag of an ACL entry.
func whom(tag uint16) string {
	if tag == host.ACLGroup {
		return "group"
	}
	return "user"
}

// granteeID returns the ACL tag and the uid or gid of a glyph's user or group.
func granteeID(w *port.World, g *scrolls.Glyph) (tag uint16, id uint32, err error) {
	args := argumentsOf(g.Attrs)
	tag = host.ACLUser
	number := 0
	if args.granteeType == "group" {
		tag = host.ACLGroup
		number, err = w.Host.GroupID(args.grantee)
	} else {
		number, err = w.Host.UserID(args.grantee)
	}
	if err != nil {
		return tag, 0, &port.AttrError{
			Attr: args.granteeType, Summary: "Unknown " + args.granteeType,
			Err: fmt.Errorf("%w, and no earlier glyph of this run can bring one", err),
		}
	}
	return tag, uint32(number), nil
}

// resolve follows the links in a glyph's path, and returns the real path and its node. It fails if the path is missing,
// or if golem cannot safely set the ACL there.
func resolve(w *port.World, g *scrolls.Glyph) (port.Place, host.Node, error) {
	args := argumentsOf(g.Attrs)
	at, err := w.Resolve(args.path, true)
	if err == nil {
		err = w.CheckPlace(at)
	}
	if err != nil {
		return at, host.Node{}, &port.AttrError{Attr: "path", Summary: "Access cannot be granted here", Err: err}
	}
	n, err := w.Look(at.Real)
	if err != nil {
		return at, n, err
	}
	wrong := func(summary, format string, args ...any) error {
		return &port.AttrError{Attr: "path", Summary: summary, Err: fmt.Errorf(format, args...)}
	}
	switch {
	case n.Type == host.Absent:
		return at, n, wrong("Path does not exist",
			"nothing is at %s, and no earlier glyph of this run makes it; access is granted on what is there", host.Quoted(at.Real))
	case n.Type != host.File && n.Type != host.Dir:
		return at, n, wrong("Access cannot be granted here", "%s is a device, a socket or a pipe", host.Quoted(at.Real))
	case n.Type != host.Dir && (args.isDefault || args.recursive):
		return at, n, wrong("Not a directory", "%s is a file: neither default nor recursive means anything there", host.Quoted(at.Real))
	case n.Type == host.File && n.Links > 1 && at.Owners != nil:
		return at, n, wrong("Access cannot be granted here",
			"%s has %d names (hard links), and others than root may write where it lies: it may be anybody's", host.Quoted(at.Real), n.Links)
	case w.Host.UID != 0 && n.UID != w.Host.UID:
		return at, n, wrong("Access cannot be granted here", "%s belongs to %s; only its owner and root change its ACL", host.Quoted(at.Real), w.Host.UserName(n.UID))
	}
	return at, n, nil
}

// Look returns an empty state. The paths to read depend on the glyph, so LookFor reads them.
func (grants) Look(context.Context, *port.World, string) (State, error) {
	return State{}, nil
}

// LookFor reads the ACLs of every path that has the grant, or should get it.
func (grants) LookFor(ctx context.Context, w *port.World, v view) (State, error) {
	now := State{Tag: v.Left.Tag, ID: v.Left.ID}
	var paths []string
	if len(v.Set) > 0 {
		tag, id, err := granteeID(w, v.Glyph)
		if err != nil {
			now.Awaits = whom(tag)
			return now, nil
		}
		at, n, err := resolve(w, v.Glyph)
		if err != nil && n.Type == host.Absent && at.Real != "" {
			now.Awaits = "path"
			return now, nil
		}
		if err != nil {
			return now, err
		}
		now.Tag, now.ID = tag, id
		if paths, err = grantedTo(ctx, w, v.Glyph, at); err != nil {
			return now, err
		}
	}
	before, err := grantedBefore(ctx, w, v)
	if err != nil {
		return now, err
	}
	seen := map[string]bool{}
	for i, path := range slices.Concat(paths, before) {
		if seen[path] {
			continue
		}
		seen[path] = true
		p, there, err := readACLs(w.Host, w.Dirs, path)
		if err != nil {
			err = fmt.Errorf("read the ACL of %s: %w", host.Quoted(path), err)
			if i == 0 && len(v.Set) > 0 {
				err = &port.AttrError{Attr: "path", Summary: "Access cannot be granted here", Err: err}
			}
			return now, err
		}
		if there {
			now.Paths = append(now.Paths, p)
		}
	}
	return now, nil
}

// grantedTo lists the paths that a glyph grants access to.
func grantedTo(ctx context.Context, w *port.World, g *scrolls.Glyph, at port.Place) ([]string, error) {
	if !argumentsOf(g.Attrs).recursive {
		return []string{at.Real}, nil
	}
	all, err := below(ctx, w, at)
	return append([]string{at.Real}, all...), err
}

// grantedBefore lists the paths that got the glyph's ACL entry in the last apply. If a recursive glyph with a default ACL
// is being removed, it adds all files below its directory, because files created since have inherited the entry.
func grantedBefore(ctx context.Context, w *port.World, v view) ([]string, error) {
	var paths []string
	for _, p := range v.Left.Paths {
		paths = append(paths, string(p.Path))
	}
	if len(v.Set) > 0 || len(paths) == 0 {
		return paths, nil
	}
	if args := argumentsOf(v.Glyph.Attrs); !args.recursive || !args.isDefault {
		return paths, nil
	}
	all, err := belowAgain(ctx, w, paths[0])
	return append(paths, all...), err
}

// readACLs reads the ACLs of a real path. There are none on links, devices, sockets and pipes.
func readACLs(h *host.Host, d *host.Dirs, path string) (p pathACLs, there bool, err error) {
	dir, name := host.Split(path)
	fd, err := d.Fd(dir)
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP) {
		return p, false, nil
	}
	var st unix.Stat_t
	if err == nil {
		err = unix.Fstatat(fd, name, &st, unix.AT_SYMLINK_NOFOLLOW)
	}
	if errors.Is(err, unix.ENOENT) {
		return p, false, nil
	}
	if err != nil {
		return p, false, err
	}
	kind := st.Mode & unix.S_IFMT
	if kind != unix.S_IFREG && kind != unix.S_IFDIR {
		return p, false, nil
	}
	access, defaults, err := host.ReadACLs(host.LinkXattrs{Path: host.ProcPath(fd, name)}, int(st.Mode))
	if err != nil {
		return p, false, err
	}
	return pathACLs{host.Bytes(path), kind == unix.S_IFDIR, access, defaults}, true, nil
}

// There reports whether the ACL of the glyph's own path has an entry for its user or group.
func (grants) There(v view) bool {
	return len(v.Now.Paths) > 0 && v.Now.Paths[0].Access.Perm(v.Now.Tag, v.Now.ID) >= 0
}

// Show returns a grant's fields for the JSON plan.
func (grants) Show(s State) map[string]any {
	if len(s.Paths) == 0 {
		return nil
	}
	p := s.Paths[0]
	shown := map[string]any{"path": string(p.Path), "acl": p.Access.Text(nil)}
	if p.Default != nil {
		shown["default_acl"] = p.Default.Text(nil)
	}
	return shown
}
