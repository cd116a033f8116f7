// Package repository implements the kind "repository": the source file, key and package lists of an apt archive.
//
// kind.go declares the arguments, key.go parses the key, and login.go keeps credentials out of the source file.
// repository.go writes the files, lists.go updates apt's lists, and errors.go explains apt's errors. duplicates.go finds
// other files with the same archive. preview.go fetches a new archive's lists while planning, so the plan knows its packages.
package repository

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/scrolls"
)

// Kind is the kind "repository". It is planned before packages, because they may come from an archive that the run adds.
var Kind = port.Kind{
	Sort: "apt source", Serves: true, Writes: filesOf, Keeps: filesOf, Shields: shields,
	Kind: scrolls.Kind{
		Name: "repository", Version: 1, LabelAttr: "name",
		Doc: "An archive that apt installs packages from. golem writes a source in `/etc/apt/sources.list.d` and its key in " +
			"`/etc/apt/keyrings`, and has apt read the archive's lists. An `apt` after it can name packages of the archive: the " +
			"same plan shows them. apt accepts the key for this archive alone. When you remove the glyph from the scroll, the " +
			"files are again what they were, and the archive's lists go. The plan names each package that stays installed, " +
			"and that no other archive updates.",
		Attrs: []scrolls.Attr{
			{Name: "name", Type: cty.String, Doc: "The name of the source's file, without `.sources`. Defaults to the label."},
			{
				Name: "url", Type: cty.String, Exposed: aptget.SourcesDir, Required: true,
				Doc: "Where the archive is, like `https://download.docker.com/linux/debian`. A login in it goes to a file that only root can read.",
			},
			{
				Name: "suites", Type: cty.List(cty.String), Exposed: aptget.SourcesDir, Required: true,
				Doc: "The suites, like `[host.os.codename]`. Of an archive without suites, a directory with a slash at its end, like `[\"./\"]`.",
			},
			{Name: "components", Type: cty.List(cty.String), Exposed: aptget.SourcesDir, Default: "none", Doc: "The components, like `[\"main\"]`."},
			{Name: "key", Type: cty.String, Exposed: keysDir, Default: "the keys that apt trusts", Doc: "The archive's public key, as text: `file(\"docker.asc\")`. " + armorAdvice},
			{
				Name: "fingerprint", Type: cty.String, Default: "not checked",
				Doc: "The key's fingerprint, as its owner publishes it; for a text with several keys, all of them with commas between. " +
					"Another key is refused when the scroll is read.",
			},
			{
				Name: "options", Type: cty.Map(cty.String), Exposed: aptget.SourcesDir, Default: "none",
				Doc: "More fields of the source, like `{ Architectures = \"amd64\" }` or `{ Types = \"deb deb-src\" }`; see sources.list(5).",
			},
		},
		Identity:  func(a scrolls.Attrs) []string { return []string{argumentsOf(a).name} },
		Check:     check,
		Canonical: func(a scrolls.Attrs) scrolls.Attrs { return port.Without(a, "fingerprint") },
	},
	Traits: traits,
}

// arguments are the arguments of a repository glyph.
type arguments struct {
	name, url, key, fingerprint string
	hasFingerprint              bool // the argument is set, even if to ""
	suites, components          []string
	options                     map[string]string
}

func argumentsOf(a scrolls.Attrs) arguments {
	args := arguments{
		name:       port.Str(a, "name"),
		url:        port.Str(a, "url"),
		key:        port.Str(a, "key"),
		suites:     port.Strings(a, "suites"),
		components: port.Strings(a, "components"),
		options:    map[string]string{},
	}
	args.fingerprint, args.hasFingerprint = a["fingerprint"].(string)
	for name, value := range port.Object(a, "options") {
		args.options[name], _ = value.(string)
	}
	return args
}

const keysDir = "/etc/apt/keyrings"

func sourceFile(name string) string { return aptget.SourcesDir + "/" + name + ".sources" }

func keyFile(name string) string { return keysDir + "/" + name + ".asc" }

func filesOf(g *scrolls.Glyph) []string {
	args := argumentsOf(g.Attrs)
	files := []string{sourceFile(args.name)}
	if args.key != "" {
		files = append(files, keyFile(args.name))
	}
	if authText(args) != "" {
		files = append(files, authFile(args.name))
	}
	return files
}

var (
	sourceName = pattern.Of(`^[A-Za-z0-9][A-Za-z0-9_.-]*$`) // apt ignores files with other names
	fieldName  = pattern.Of(`^[A-Z][A-Za-z-]*$`)
	oneWord    = pattern.Of(`^[^\s]+$`)
)

// own lists the source's fields that have their own argument, and so are not allowed in options.
var own = []string{"URIs", "Suites", "Components", "Signed-By"}

func check(a scrolls.Attrs) []scrolls.Problem {
	var problems port.Problems
	args := argumentsOf(a)
	if !sourceName().MatchString(args.name) {
		problems.Addf("name", "Invalid repository name", "%q can be no file's name that apt reads: write letters, digits, \"-\", \"_\" and \".\".", args.name)
	}
	if !oneWord().MatchString(args.url) || !strings.Contains(args.url, ":") {
		problems.Addf("url", "Invalid repository URL", "%q is no URL, like \"https://deb.debian.org/debian\".", args.url)
	}
	suites, components := args.suites, args.components
	flat := slices.ContainsFunc(suites, func(s string) bool { return strings.HasSuffix(s, "/") })
	switch {
	case len(suites) == 0 || slices.ContainsFunc(slices.Concat(suites, components), func(s string) bool { return !oneWord().MatchString(s) }):
		problems.Addf("suites", "Not a suite", "Write at least one suite, and each suite and component as one word.")
	case flat && len(components) > 0:
		problems.Addf("components", "Argument does not apply here", "A suite that is a directory has no components.")
	case !flat && len(components) == 0:
		problems.Addf("components", "Missing argument", "Write the archive's components, like [\"main\"].")
	}
	for _, name := range slices.Sorted(maps.Keys(args.options)) {
		value := args.options[name]
		isOneLine := strings.TrimSpace(value) != "" && !strings.Contains(value, "\n")
		if !fieldName().MatchString(name) || slices.Contains(own, name) || !isOneLine {
			problems.Addf("options", "Invalid repository option", "%q = %q is none that can be set here.", name, value)
		}
	}
	if types := typesOf(args); !slices.Contains([]string{"deb", "deb-src", "deb deb-src", "deb-src deb"}, types) {
		problems.Addf("options", "Invalid repository option", "Types = %q must be \"deb\", \"deb-src\" or \"deb deb-src\".", types)
	}
	return append(problems, checkKey(args)...)
}

// typesOf returns the source's Types field, which defaults to "deb".
func typesOf(args arguments) string {
	return cmp.Or(args.options["Types"], "deb")
}

// sourceText returns the content of the .sources file (sources.list(5)).
func sourceText(args arguments) string {
	var b strings.Builder
	b.WriteString("# Made by golem: change the scroll, not this file.\n")
	fmt.Fprintf(&b, "Types: %s\nURIs: %s\nSuites: %s\n", typesOf(args), args.url, strings.Join(args.suites, " "))
	if len(args.components) > 0 {
		fmt.Fprintf(&b, "Components: %s\n", strings.Join(args.components, " "))
	}
	if args.key != "" {
		fmt.Fprintf(&b, "Signed-By: %s\n", keyFile(args.name))
	}
	for _, name := range slices.Sorted(maps.Keys(args.options)) {
		if name != "Types" {
			fmt.Fprintf(&b, "%s: %s\n", name, args.options[name])
		}
	}
	return b.String()
}
