// Package git implements the kind "git", a checkout of a git repository.
//
// In this package, to move a checkout means to switch it to another commit or source. Work means local changes: anything
// that a fresh clone would lack.
//
//   - kind.go declares, reads and validates the arguments.
//   - checkout.go reads a checkout's state, and version.go resolves the commit that it should have.
//     pins.go keeps that commit the same on all hosts of a run.
//   - work.go and worktree.go find local changes, and settle.go keeps a plan from destroying them. edits.go names them.
//   - enact.go clones and removes checkouts. move.go switches commits, and recovers from an interrupted switch.
//   - repository.go runs git, remote.go fetches, and login.go keeps passwords out of URLs.
//   - owner.go chooses the user for an existing checkout, and directories.go the user for a clone.
//   - submodules.go does all of this for submodules.
//
// Local changes are never lost: a planned step leaves them in place, and an undo backs them up first. A removed checkout
// is archived whole, for the undo and for a rollback (backup.go).
package git

import (
	"fmt"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Kind is the kind "git".
var Kind = port.Kind{
	Sort: "git", Serves: true, Floats: true, Shields: shields,
	Keeps: func(g *scrolls.Glyph) []string { return []string{argumentsOf(g.Attrs).path} },
	Kind: scrolls.Kind{
		Name: "git", Version: 1, LabelAttr: "path",
		Doc: "A checkout of a git repository. golem clones the repository, and checks out one commit of it. With a branch as its " +
			"`version`, each apply moves the checkout to the newest commit of that branch. The plan says from which commit to " +
			"which. golem never moves a checkout with local changes: the plan refuses to. The host needs the package `git`, which " +
			"the same scroll can install. When you remove the glyph from the scroll, golem removes a checkout that it cloned, and " +
			"one that was there before gets its old commit back. A checkout that holds anything that is not from the repository " +
			"stays, and the plan says so.",
		Attrs: []scrolls.Attr{
			{Name: "path", Type: cty.String, Doc: "The absolute path of the checkout, without `..` or double slashes. Defaults to the label."},
			{
				Name: "source", Type: cty.String, Exposed: scrolls.InArguments, Required: true,
				Doc: "The repository, as `git clone` takes it: a URL, `user@server:path`, or an absolute path.",
			},
			{
				Name: "version", Type: cty.String, Exposed: scrolls.InArguments, Default: "the repository's default branch",
				Doc: "A branch, a tag, a whole ref like `refs/pull/7/head`, or a commit id of at least 7 digits.",
			},
			{
				Name: "user", Type: cty.String, Default: "the `owner` of a `directory` with the same path, or else whoever runs golem",
				Doc: "The user that runs git and owns the checkout. git uses this user's SSH keys.",
			},
		},
		Identity: func(a scrolls.Attrs) []string { return []string{argumentsOf(a).path} },
		Check:    check,
	},
	Traits: traits,
}

// arguments holds the arguments of a git glyph. Kind documents them.
type arguments struct {
	path, source, version, user string
	hasVersion                  bool // distinguishes an empty version, which is invalid, from an unset one
}

func argumentsOf(a scrolls.Attrs) arguments {
	args := arguments{path: port.Str(a, "path"), source: port.Str(a, "source"), user: port.Str(a, "user")}
	args.version, args.hasVersion = a["version"].(string)
	return args
}

var (
	commitID    = pattern.Of(`^([0-9a-f]{40}|[0-9a-f]{64})$`)
	shortID     = pattern.Of(`^[0-9a-f]{7,63}$`)
	versionName = pattern.Of(`^[A-Za-z0-9_][^\s~^:?*\[\\\x00-\x1f]*$`) // git-check-ref-format(1)
)

func check(a scrolls.Attrs) []scrolls.Problem {
	args := argumentsOf(a)
	problems := host.CheckPath("path", args.path)
	isOptionOrRelative := strings.HasPrefix(args.source, "-") || strings.HasPrefix(args.source, ".")
	if isOptionOrRelative || strings.ContainsAny(args.source, "\n\x00") || !strings.ContainsAny(args.source, ":/") {
		problems = append(problems, scrolls.Problem{Attr: "source", Summary: "Not a repository", Detail: fmt.Sprintf(
			"%q is no URL, server path or absolute path of a repository.", args.source)})
	}
	if strings.HasPrefix(args.source, "ext::") {
		problems = append(problems, scrolls.Problem{Attr: "source", Summary: "Not a repository", Detail: "A source that runs a program is not taken."})
	}
	if args.hasVersion && (!versionName().MatchString(args.version) || strings.Contains(args.version, "..")) {
		detail := fmt.Sprintf("%q is no name of a branch, a tag or a commit.", args.version)
		problems = append(problems, scrolls.Problem{Attr: "version", Summary: "Not a version", Detail: detail})
	}
	return problems
}

// shields reports whether the only secret in `source` is the credentials, which golem keeps off git's command line.
func shields(g *scrolls.Glyph, attr string) bool {
	return attr == "source" && !g.HasSecret(withoutLogin(argumentsOf(g.Attrs).source))
}
