package place

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/scrolls"
)

// The attributes that every kind of path has.
var (
	PathAttr = scrolls.Attr{Name: "path", Type: cty.String, Doc: "The absolute path, without `..` or double slashes. Defaults to the label."}
	ModeAttr = scrolls.Attr{
		Name: "mode", Type: cty.String, Exact: true,
		Hint: `Write it in quotes, as octal digits: "0644".`,
		Doc:  "The permissions as octal digits, including setuid, setgid and sticky.",
	}
	OwnerAttr = scrolls.Attr{Name: "owner", Type: cty.String, Doc: "A user, by name or number."}
	GroupAttr = scrolls.Attr{Name: "group", Type: cty.String, Doc: "A group, by name or number."}
)

// arguments holds the metadata arguments that all kinds of path share.
type arguments struct {
	Mode, Owner, Group          string
	HasMode, HasOwner, HasGroup bool
}

func argumentsOf(a scrolls.Attrs) (args arguments) {
	args.Mode, args.HasMode = a["mode"].(string)
	args.Owner, args.HasOwner = a["owner"].(string)
	args.Group, args.HasGroup = a["group"].(string)
	return args
}

// WithDefault returns a copy of an attribute with its documented default set to text.
func WithDefault(a scrolls.Attr, text string) scrolls.Attr {
	a.Default = text
	return a
}

// CheckMode checks that the mode argument, if set, has three or four octal digits.
func CheckMode(a scrolls.Attrs) []scrolls.Problem {
	args := argumentsOf(a)
	if !args.HasMode {
		return nil
	}
	hasValidLength := len(args.Mode) == 3 || len(args.Mode) == 4
	if mode, err := strconv.ParseUint(args.Mode, 8, 16); err != nil || mode > 0o7777 || !hasValidLength {
		return []scrolls.Problem{{
			Attr: "mode", Summary: "Mode is not octal",
			Detail: fmt.Sprintf("%q is not a mode. Write three or four octal digits in quotes, like \"0644\" or \"4755\".", args.Mode),
		}}
	}
	return nil
}

// ModeOf returns the declared mode, if there is one.
func ModeOf(a scrolls.Attrs) (int, bool) {
	args := argumentsOf(a)
	if !args.HasMode {
		return 0, false
	}
	mode, err := strconv.ParseUint(args.Mode, 8, 16)
	return int(mode), err == nil
}

// WithMetadata returns n with the mode, owner and group that g declares. An attribute that g omits keeps its current
// value, from the argument now. But if g's previous version (the argument was) set it, it returns to its value from
// before golem (the argument beneath). The argument mode is the default for a new path.
func WithMetadata(w *port.World, n host.Node, g, was *scrolls.Glyph, beneath, now host.Node, mode int) (host.Node, error) {
	fresh := host.Node{Mode: mode, UID: w.Host.UID, GID: host.Any, Flags: host.Any}
	keep := func(attr string) host.Node { // returns the node that supplies an undeclared attribute
		unset := false // the previous glyph declared attr
		if was != nil {
			_, unset = was.Attrs[attr]
		}
		switch {
		case now.Type == n.Type && !unset:
			return now
		case beneath.Type == n.Type:
			return beneath
		}
		return fresh
	}
	n.Mode, n.UID, n.GID, n.Flags = keep("mode").Mode, keep("owner").UID, keep("group").GID, keep("").Flags
	switch n.Type {
	case now.Type:
		n.Xattrs = now.Xattrs
	case beneath.Type:
		n.Xattrs = beneath.Xattrs
	}
	if set, ok := ModeOf(g.Attrs); ok {
		n.Mode = set
	}
	if err := SetOwner(w, &n, g); err != nil {
		return host.Node{}, err
	}
	if n.Mode != host.Any && n.Xattrs != nil {
		n.Xattrs = host.WithMode(n.Xattrs, n.Mode)
	}
	return n, nil
}

// SetOwner gives a node the declared owner and group.
func SetOwner(w *port.World, n *host.Node, g *scrolls.Glyph) error {
	args := argumentsOf(g.Attrs)
	if args.HasOwner {
		uid, err := passwd.UserID(w, g, "owner", args.Owner)
		if err != nil {
			return err
		}
		n.UID = uid
	}
	if args.HasGroup {
		gid, err := passwd.GroupID(w, g, "group", args.Group)
		if err != nil {
			return err
		}
		n.GID = gid
	}
	return nil
}

// IsOneOf reports whether the first node has the same content as any of the others.
func IsOneOf(now host.Node, known ...host.Node) bool {
	return slices.ContainsFunc(known, now.SameContent)
}
