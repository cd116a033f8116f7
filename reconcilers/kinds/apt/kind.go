package apt

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// KindName is the name of the kind.
const KindName = "apt"

// Kind is the kind apt.
var Kind = port.Kind{
	Sort: port.PackageSort, Floats: true, Serves: true, Traced: true,
	Kind: scrolls.Kind{
		Name: KindName, Version: 1, LabelAttr: "name", Combines: true, SharedByScrolls: true,
		Doc: "A Debian package. An installed package stays as it is, and counts as manually installed while it is in the " +
			"scroll. A missing package is installed with its dependencies. When you remove the glyph from the scroll, golem " +
			"removes a package that it installed, with the dependencies that nothing else needs. A package that was there " +
			"before golem stays. Its version, auto/manual mark and hold are restored, if they still are what golem set. A " +
			"package that something else needs now also stays, in its version. golem watches the package's scripts, and undoes what " +
			"they changed, like files and users. Data stays.",
		Attrs: []scrolls.Attr{
			{
				Name: "name", Type: cty.String, Several: true, TypeText: "string, or list of strings",
				Doc: "The package, with an architecture (`libc6:i386`) if that is not the host's own. A name that another package " +
					"provides means that package. With `ensure = \"absent\"`, a `*` stands for any text. A list declares each of its packages, " +
					"as blocks of their own would. Defaults to the label.",
			},
			{
				Name: "version", Type: cty.String, OfOne: true, Sum: scrolls.FromTheStart, Exposed: scrolls.InArguments,
				Default: "the installed one; for a new package, the archive's candidate",
				Doc: "The version, exact or with `*` at the end (`1.2-*`). Any other version, newer or older, is drift. `latest` " +
					"keeps the package current: each apply updates apt's lists, and installs what apt would.",
			},
			{
				Name: "release", Type: cty.String, Sum: scrolls.FromTheStart, Exposed: scrolls.InArguments, Default: "apt's own choice",
				Doc: "The release to prefer for the package and the dependencies that it needs, like `bookworm-backports`: apt's `-t`. " +
					"When you add or change it, golem upgrades an installed package once.",
			},
			{
				Name: "source", Type: cty.String, OfOne: true, Sum: scrolls.FromTheStart, File: true, URL: true, TypeText: "file name or URL", Default: "the host's archives",
				Doc: "A `.deb` to install the package from: a file, relative to the scroll's directory, or an https or http URL. A URL also needs " +
					"`sha256`. What it depends on comes from the host's archives. The journal keeps the file, so that golem can install it again.",
			},
			{
				Name: "sha256", Type: cty.String, OfOne: true, Sum: scrolls.FromTheStart, Default: "none; required with a URL",
				Doc: "The SHA-256 of `source`, in hex.",
			},
			{
				Name: "hold", Type: cty.Bool, Default: "unchanged",
				Doc: "Whether upgrades skip the package. `false` removes an existing hold, which a change of version needs. If a scroll declares " +
					"`unattended-upgrades`, as the module `auto-updates` does, an exact `version` is held unless you write `false`.",
			},
			{
				Name: "purge", Type: cty.String, Sum: scrolls.UnanimousForGood, Default: "`\"auto\"`",
				Doc: "Whether golem also removes the package's configuration and users when it removes the package. `\"auto\"` " +
					"does that unless the package holds data. `true` moves the data to the backups first. `false` leaves all of " +
					"it.",
			},
			{
				Name: "recommends", Type: cty.Bool, Sum: scrolls.FromTheStart, Default: "`true`",
				Doc: "Whether the packages that it recommends come with it. `false` is apt's `--no-install-recommends`, for this " +
					"package and its dependencies; `true` leaves it to apt's settings. A change installs and removes nothing by " +
					"itself.",
			},
			{
				Name: "allow_removal", Type: cty.Bool, Sum: scrolls.FromTheStart, Default: "`false`",
				Doc: "Whether golem may remove other packages to install this one.",
			},
			{
				Name: "allow_downgrade", Type: cty.Bool, Sum: scrolls.FromTheStart, Default: "`false`",
				Doc: "Whether golem may install an older version than the current one.",
			},
			{
				Name: checkpoint.Argument, Type: cty.List(cty.String), Default: "[the data that golem finds](../reference/checkpoints.md#the-data-that-golem-finds)",
				Doc: "The data that a new version migrates: absolute paths, and databases of this host by their keys, like `\"database:shop\"`. " +
					"`!` before a path leaves that part out. golem copies the data before an apply or `golem upgrade` gives the package " +
					"another version, for `golem rollback --data` or `golem rollback --upgrade --data`. While it copies a path, the " +
					"services of the package and of its leaf stop. `[]` copies nothing. Changing it installs nothing.",
			},
			port.EnsureAttr("removes the package. Without " +
				"[`purge = true`](../reference/undo-rules.md#purging-a-package-from-before-golem), its data stays, and so does the " +
				"configuration of one that was there before golem. That one comes back when you remove the glyph from the scroll."),
		},
		ReadsIfAbsent: []string{"name", "purge"},
		Identity:      func(a scrolls.Attrs) []string { return strings.SplitN(argumentsOf(a).name, ":", 2) },
		Check:         check,
		Canonical:     canonical,
	},
	Traits: traits,
}

var (
	packageName = pattern.Of(`^[a-z0-9][a-z0-9+.-]+$`)
	packageArch = pattern.Of(`^[a-z0-9][a-z0-9-]*$`)
	releaseName = pattern.Of(`^[0-9A-Za-z][0-9A-Za-z._+~/-]*$`)
	packageVers = pattern.Of(`^([0-9]+:)?[0-9A-Za-z][0-9A-Za-z.+~:-]*\*?$`)
)

// check validates a glyph's arguments.
func check(a scrolls.Attrs) []scrolls.Problem {
	problems := port.Problems(slices.Concat(checkNameOrPattern(a), port.CheckEnsure(a), checkSourceArgs(a), checkpoint.Check(a, "")))
	args := argumentsOf(a)
	if args.hasVersion && !packageVers().MatchString(args.version) {
		problems.Addf("version", "Not a version",
			"%q is no version of a Debian package. Write it as apt shows it, like \"1:1.2-3\", or its beginning and a star, like \"1.2-*\".",
			args.version)
	}
	if args.hasRelease && !releaseName().MatchString(args.release) {
		problems.Addf("release", "Not a release", "%q is no name of a release. Write a suite or a codename, like \"bookworm-backports\".", args.release)
	}
	if args.hasRelease && args.hasSource {
		problems.Addf("release", "Both release and source are set", "A package comes either from a file or from a release. Remove one of the two.")
	}
	if args.hasPurge && !slices.Contains([]purge.Mode{purge.Auto, purge.Always, purge.Never}, args.purge) {
		problems.Addf("purge", "Invalid value for purge", "%q is neither true, false nor \"auto\".", args.purge)
	}
	return problems
}

// CheckName validates a package name, which may have an ":arch" suffix.
func CheckName(full string) []scrolls.Problem {
	one := func(summary, detail string) []scrolls.Problem {
		return []scrolls.Problem{{Attr: "name", Summary: summary, Detail: detail}}
	}
	if names := strings.FieldsFunc(full, func(r rune) bool { return r == ' ' || r == ',' }); len(names) > 1 {
		return one("Not a package's name", fmt.Sprintf("Several packages are a list. Write:\n  name = [\"%s\"]", strings.Join(names, `", "`)))
	}
	if name, version, ok := strings.Cut(full, "="); ok {
		return one("Package name contains a version", fmt.Sprintf("A name names the package alone. Write %q, and version = %q.", name, version))
	}
	if name, release, ok := strings.Cut(full, "/"); ok {
		return one("Package name contains a release", fmt.Sprintf("A name names the package alone. Write %q, and release = %q.", name, release))
	}
	name, arch, qualified := strings.Cut(full, ":")
	switch {
	case full == "":
		return one("Name is empty", "A package needs a name, like \"nginx\". Perhaps a variable in it is empty.")
	case !packageName().MatchString(name):
		return one("Not a package's name", fmt.Sprintf("%q can be no Debian package: a name has at least two characters, "+
			"lower-case letters, digits, \"+\", \"-\" and \".\", and begins with a letter or a digit.", name))
	case qualified && !packageArch().MatchString(arch):
		return one("Not an architecture", fmt.Sprintf("%q is no architecture. Write it as dpkg does, like \"i386\" or \"arm64\".", arch))
	case arch == "all" || arch == "any" || arch == "native":
		return one("Architecture suffix is not allowed", fmt.Sprintf("%q names none. Leave it out: %q.", arch, name))
	}
	return nil
}

// canonical drops the arguments that do not describe the package's state, but only how to install or remove it.
func canonical(a scrolls.Attrs) scrolls.Attrs {
	c := maps.Clone(withoutSource(port.WithoutPresent(a)))
	for _, name := range []string{"purge", "recommends", "allow_removal", "allow_downgrade", checkpoint.Argument} {
		delete(c, name)
	}
	if port.Absent(a) && argumentsOf(a).purge == purge.Always { // this asks for another state: no configuration
		c["purge"] = a["purge"]
	}
	return c
}

// skipsRecommends reports whether a glyph sets recommends = false.
func skipsRecommends(g *scrolls.Glyph) bool {
	recommends := argumentsOf(g.Attrs).recommends
	return recommends != nil && !*recommends
}

// KeyOf returns the key of a glyph that names a package.
func KeyOf(resource string) scrolls.Key { return txn.KeyOf(resource) }
