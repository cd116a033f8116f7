package access

import (
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Sort is the journal's resource type for ACL entries. A resource is named by the declared path and user or group.
const Sort = "access"

// Kind is the kind "access".
var Kind = port.Kind{
	Sort: Sort, Shape: "access:PATH:user:USER` or `access:PATH:group:GROUP",
	Kind: scrolls.Kind{
		Name: "access", Version: 1, LabelAttr: "path", Divided: true,
		Doc: "The permissions of one user or group on an existing file or directory, as an entry of its POSIX ACL. golem adds and " +
			"removes only this entry. It never creates or deletes the path, and never touches its data or its owner. golem widens " +
			"the mask only as far as the entry needs; if other entries gain permissions by that, the plan says so. An entry that " +
			"somebody changed, removed or masked is repaired.\n\n" +
			"On a path that golem also manages as a `file` or `directory`, `mode` sets the permissions of the file's own group, " +
			"and this entry stands beside it.\n\n" +
			"Links are followed. `recursive` includes everything beneath, but no links, no other file systems, and no files with " +
			"several names (hard links) where users other than root may write. What is created there later gets the entry at the " +
			"next apply, or at once with `default`. The file system must support ACLs. When you remove the glyph from the scroll, " +
			"the user or group gets back the entry that it had before, and a path that had no ACL has none again. The mask comes " +
			"back too, unless somebody changed it since (with chmod).",
		Attrs: []scrolls.Attr{
			{Name: "path", Type: cty.String, Doc: "The absolute path, without `..` or double slashes. Defaults to the label."},
			{Name: "user", Type: cty.String, Doc: "The user, by name or number. Write this or `group`."},
			{Name: "group", Type: cty.String, Doc: "The group, by name or number. Write this or `user`."},
			{
				Name: "perms", Type: cty.String, Required: true,
				Doc: "The permissions: `r`, `w` and `x`. `X` means `x` only on directories, and on files that somebody may execute.",
			},
			{
				Name: "default", Type: cty.Bool, Default: "`false`",
				Doc: "Whether files created in the directory later get the entry too. It is then also in the directory's default ACL.",
			},
			{Name: "recursive", Type: cty.Bool, Default: "`false`", Doc: "Whether everything beneath the directory gets the entry too."},
		},
		Identity: func(a scrolls.Attrs) []string {
			args := argumentsOf(a)
			return []string{args.path, args.granteeType, args.grantee}
		},
		Check: check,
		Canonical: func(a scrolls.Attrs) scrolls.Attrs {
			c := port.Without(a)
			for _, attr := range []string{"default", "recursive"} {
				if c[attr] == false {
					delete(c, attr)
				}
			}
			return c
		},
	},
	Traits: traits,
}

// arguments are the arguments of an access glyph.
type arguments struct {
	path, perms string
	// granteeType is "user" or "group", and grantee is the value of that argument.
	granteeType, grantee string
	isDefault, recursive bool
}

func argumentsOf(a scrolls.Attrs) arguments {
	args := arguments{
		path:        port.Str(a, "path"),
		perms:       port.Str(a, "perms"),
		granteeType: "user",
		grantee:     port.Str(a, "user"),
		isDefault:   a["default"] == true,
		recursive:   a["recursive"] == true,
	}
	if group, ok := a["group"].(string); ok {
		args.granteeType, args.grantee = "group", group
	}
	return args
}

// declaresDefault reports whether g, which may be nil, has default = true.
func declaresDefault(g *scrolls.Glyph) bool { return g != nil && argumentsOf(g.Attrs).isDefault }

// check validates the arguments, without access to a host.
func check(a scrolls.Attrs) []scrolls.Problem {
	args := argumentsOf(a)
	problems := port.Problems(host.CheckPath("path", args.path))
	_, user := a["user"]
	_, group := a["group"]
	switch {
	case user && group:
		problems.Addf("group", "Both user and group are set", "Both user and group say whom it is for. Declare each on its own.")
	case !user && !group:
		problems.Addf("", "Missing user or group", "Write user = \"…\" or group = \"…\".")
	case args.grantee == "" || strings.ContainsAny(args.grantee, ":\n\x00"):
		problems.Addf(args.granteeType, "Not a name", "%q is no %s's name or number.", args.grantee, args.granteeType)
	}
	perms := args.perms
	letters := strings.ReplaceAll(perms, "X", "x")
	if letters == "" || strings.Trim(letters, "rwx") != "" ||
		max(strings.Count(letters, "r"), strings.Count(letters, "w"), strings.Count(letters, "x")) > 1 {
		problems.Addf("perms", "Invalid permissions", "%q must be some of r, w and x, each once, like \"rx\"; X stands for x where somebody may execute.", perms)
	}
	return problems
}

// permBits converts the declared permissions, like "rx", to bits. As in chmod(1), "X" grants execute permission only on
// a directory, or on a file that is already executable according to the given ACL.
func (args arguments) permBits(dir bool, a host.ACL) int {
	perm := 0
	for _, letter := range args.perms {
		switch letter {
		case 'r':
			perm |= 4
		case 'w':
			perm |= 2
		case 'x':
			perm |= 1
		case 'X':
			if dir || a.Mode(0)&0o111 != 0 {
				perm |= 1
			}
		}
	}
	return perm
}
