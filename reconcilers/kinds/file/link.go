package file

import (
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/scrolls"
)

var LinkKind = port.Kind{
	Sort: port.PathSort, Traced: true, Kind: linkWords, Form: absentAs(&absentLink),
	Base: &port.Base{
		Type: host.Link,
		Make: func(_ *port.World, g, _ *scrolls.Glyph, beneath, now host.Node) (host.Node, error) {
			n := host.Node{Type: host.Link, Target: host.Bytes(argumentsOf(g.Attrs).target), UID: host.Any, GID: host.Any, Mode: host.Any, Flags: host.Any}
			for _, there := range []host.Node{now, beneath} {
				if there.Type == host.Link {
					n.UID, n.GID, n.Xattrs = there.UID, there.GID, there.Xattrs
					break
				}
			}
			return n, nil
		},
	},
}

var linkWords = scrolls.Kind{
	Name: "link", Version: 1, LabelAttr: "path", ReadsIfAbsent: []string{"path"},
	Doc: "A symbolic link. The target need not exist, and golem never touches it. With `ensure = \"absent\"`, golem removes a " +
		"link or file. When you remove the glyph from the scroll, golem removes its link, and the file or link that was at " +
		"the path comes back.",
	Attrs: []scrolls.Attr{
		place.PathAttr,
		{
			Name: "target", Type: cty.String, Exposed: "the link", Default: "required, except with `ensure = \"absent\"`",
			Doc: "Where the link leads: an absolute path, or one relative to the link's directory.",
		},
		ensureAttr,
	},
	Identity: func(a scrolls.Attrs) []string { return []string{pathOf(a)} },
	Check: func(a scrolls.Attrs) []scrolls.Problem {
		args := argumentsOf(a)
		problems := append(host.CheckPath("path", args.path), checkEnsure(a, args)...)
		switch target := args.target; {
		case args.absent:
		case !args.hasTarget:
			problems = append(problems, scrolls.Problem{Summary: "Missing argument", Detail: `A link needs the argument "target".`})
		case target == "":
			problems = append(problems, scrolls.Problem{
				Attr: "target", Summary: "Target is empty", Detail: "A link needs a text: the path it leads to.",
			})
		case strings.ContainsRune(target, 0):
			problems = append(problems, scrolls.Problem{
				Attr: "target", Summary: "Target holds a NUL byte", Detail: "No path can have one.",
			})
		case len(target) > 4000:
			problems = append(problems, scrolls.Problem{
				Attr: "target", Summary: "Target is too long", Detail: "A link's text has at most 4,000 bytes here.",
			})
		}
		return problems
	},
	Canonical: port.WithoutPresent,
	Surface:   func(a scrolls.Attrs) (string, bool) { return pathOf(a), true },
}
