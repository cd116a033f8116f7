// Package dnf implements the kind dnf, which manages RPMs with dnf 4 (docs/design/dnf.md).
//
// A resource is a glyph's name. The originals belong to the real packages, and are in the journal's ledger (originals.go).
//
//   - locate.go refuses a host without dnf 4, and looks for the versions of "latest".
//   - turn.go compares one glyph with rpm's database (database.go). Neither starts dnf.
//   - batch.go plans one transaction (transaction.go) for adjacent glyphs. install.go asks dnf's solver, through solver.go,
//     and refuses what no glyph asks for. restore.go and wishes.go bring the packages without a glyph back to their originals.
//   - deferred.go leaves a transaction to the run if an earlier change may alter it.
//   - comeback.go installs the dependencies that a removed package has lost since. renames.go follows a package to its successors.
//   - streams.go enables and resets module streams.
//   - sweep.go restores a package that had to stay, once the package in its way is gone.
//   - describe.go writes the plan's entries, and result.go tells the report what the plan could not know.
//   - enact.go keeps the old package files, runs the transaction, and compares the database with it. survey.go,
//     files.go and units.go save and restore what rpm does not.
//   - undo.go runs the inverse transaction, from any state that a transaction has left.
package dnf

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/reconcilers/port"
	"golem/reconcilers/system/rpm"
	"golem/scrolls"
)

// Sort is the type of the resources, and of the originals, in the journal.
const Sort = "rpm"

const (
	kindName = "dnf"
	latest   = "latest"
)

// Kind is the kind dnf.
var Kind = port.Kind{
	Sort: Sort, Floats: true, Serves: true, Traced: true,
	Kind: scrolls.Kind{
		Name: kindName, Version: 1, LabelAttr: "name", Combines: true, SharedByScrolls: true,
		Doc: "An RPM package, on a host with dnf 4. An installed package stays as it is, and does not count as a dependency while it " +
			"is in the scroll. A missing package is installed with its dependencies. When you remove the glyph from the scroll, golem " +
			"removes a package that it installed, with the dependencies that nothing else needs. A package that was there before golem " +
			"gets back its version, its reason for installation and its configuration files. A package that something else needs now " +
			"stays. Users and data that scriptlets made stay, too.",
		Attrs: []scrolls.Attr{
			{
				Name: "name", Type: cty.String, Several: true, TypeText: "string, or list of strings",
				Doc: "The package, with an architecture (`glibc.i686`) if you mean only that one. A name that another package " +
					"provides means that package. With `ensure = \"absent\"`, a `*` stands for any text. A list declares each of its packages, " +
					"as blocks of their own would. Defaults to the label.",
			},
			{
				Name: "version", Type: cty.String, OfOne: true, Sum: scrolls.FromTheStart,
				Default: "the installed one; for a new package, dnf's choice",
				Doc: "The version, like `1.2`, `1.2-3.el9` or `1:1.2-3.el9`, or its beginning and a `*`. Any other version, newer or older, " +
					"is drift. `latest` keeps the package current: each run asks the repositories for a newer version. It is ignored beside " +
					"`ensure = \"absent\"`, which removes every version.",
			},
			{
				Name: "recommends", Type: cty.Bool, Sum: scrolls.FromTheStart, Default: "`true`",
				Doc: "Whether its weak dependencies come with it. `false` is dnf's `install_weak_deps=False`, for this package and its " +
					"dependencies; `true` leaves it to dnf's settings. A change installs and removes nothing by itself.",
			},
			port.EnsureAttr("removes the package, unless another one needs it. A package that was there before golem comes back when you " +
				"remove the glyph from the scroll."),
		},
		ReadsIfAbsent: []string{"name"},
		Identity:      func(a scrolls.Attrs) []string { return []string{argumentsOf(a).name} },
		Check:         check,
		Canonical:     func(a scrolls.Attrs) scrolls.Attrs { return port.Without(port.WithoutPresent(a), "recommends") },
	},
	Traits: traits,
}

// arguments holds the arguments of a glyph; Kind documents them.
type arguments struct {
	name, version                    string
	hasVersion, recommends, isAbsent bool
}

func argumentsOf(a scrolls.Attrs) arguments {
	args := arguments{name: port.Str(a, "name"), recommends: a["recommends"] != false, isAbsent: port.Absent(a)}
	args.version, args.hasVersion = a["version"].(string)
	return args
}

// pin returns the version that the glyph demands, or "".
func (a arguments) pin() string {
	if a.version == latest {
		return ""
	}
	return a.version
}

var (
	packageName     = pattern.Of(`^[A-Za-z0-9_][A-Za-z0-9_.+-]*$`)
	packageVersion  = pattern.Of(`^([0-9]+:)?[0-9A-Za-z][0-9A-Za-z._+~^]*(-[0-9A-Za-z._+~^]+|-?\*|-[0-9A-Za-z._+~^]+\*)?$`)
	nameWithVersion = pattern.Of(`^([^ =]+) *=+ *(.+)$`)
)

// versionPattern returns the regular expression for EPOCH:VERSION-RELEASE that a version stands for; "" for any version.
func versionPattern(version string) string {
	if version == "" {
		return ""
	}
	start, isOpen := strings.CutSuffix(version, "*")
	text := regexp.QuoteMeta(start)
	if !strings.Contains(start, ":") {
		text = "[0-9]+:" + text
	}
	switch {
	case isOpen:
		return text + ".*"
	case !strings.Contains(start, "-"):
		return text + "-.*"
	}
	return text
}

// withEpoch returns an installed version with its epoch, which rpm and dnf leave out if it is 0.
func withEpoch(version string) string {
	if strings.Contains(version, ":") {
		return version
	}
	return "0:" + version
}

func check(a scrolls.Attrs) []scrolls.Problem {
	args, problems := argumentsOf(a), port.CheckEnsure(a)
	if detail := whyNoName(args); detail != "" {
		problems.Add("name", "Not a package's name", detail)
	}
	if args.hasVersion && !packageVersion().MatchString(args.version) {
		problems.Addf("version", "Not a version",
			"%q is no version of an RPM. Write it as dnf shows it, like \"1.2-3.el9\", or its beginning and a star, like \"1.2.*\".", args.version)
	}
	return problems
}

// whyNoName says what to write instead of a name, or returns "" for a valid one.
func whyNoName(args arguments) string {
	name, isPattern := args.name, strings.Contains(args.name, "*")
	names := strings.FieldsFunc(name, func(r rune) bool { return r == ' ' || r == ',' })
	switch parts := nameWithVersion().FindStringSubmatch(name); {
	case name == "":
		return "A package needs a name, like \"nginx\". Perhaps a variable in it is empty."
	case parts != nil:
		return fmt.Sprintf("A name names the package alone. Write %q, and version = %q.", parts[1], parts[2])
	case strings.HasPrefix(name, "@"):
		return fmt.Sprintf("%q is a group or a module, and golem installs only packages. List them in name; dnf group info shows them.", name)
	case len(names) > 1:
		return fmt.Sprintf("Several packages are a list. Write:\n  name = [\"%s\"]", strings.Join(names, `", "`))
	case strings.Contains(name, "/") || strings.HasSuffix(name, ".rpm"):
		return fmt.Sprintf("%q is a file, and golem installs only from repositories. Write the name of its package.", name)
	case name == rpm.KeyName:
		return "rpm lists signing keys under that name. dnf imports a key from gpgkey in its repository's file."
	case isPattern && !args.isAbsent:
		return fmt.Sprintf("%q is a pattern. Name each package to install, or write ensure = \"absent\" to remove all that match.", name)
	case isPattern && len(strings.Trim(name, "*-")) < 2:
		return fmt.Sprintf("%q matches nearly every package. Perhaps a variable in it is empty.", name)
	case !packageName().MatchString(strings.ReplaceAll(name, "*", "x")):
		return fmt.Sprintf("%q can be no RPM: a name has letters, digits, \"_\", \"+\", \"-\" and \".\", and begins with a letter or a digit.", name)
	}
	return ""
}

func keyOf(name string) scrolls.Key { return Kind.KeyOf(scrolls.Attrs{"name": name}) }
