// Package debconf implements the kind "debconf", which answers the questions that Debian packages ask during installation.
//
// kind.go declares the arguments, debconf.go plans and applies changes, database.go reads and writes debconf's database, and
// answered.go lists the existing answers.
package debconf

import (
	"cmp"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Kind is the kind "debconf".
var Kind = port.Kind{
	Sort: "debconf", Serves: true,
	Kind: scrolls.Kind{
		Name: "debconf", Version: 1, LabelAttr: "question",
		Doc: "The answer to a question that a Debian package asks when it is installed. Put it before the package's `apt`. golem " +
			"writes it into debconf's database, as `debconf-set-selections` does. A package that is installed already does not read " +
			"it again until `dpkg-reconfigure`. When you remove the glyph from the scroll, the old answer comes back. A question " +
			"that only golem had answered is removed.",
		Attrs: []scrolls.Attr{
			{
				Name: "question", Type: cty.String,
				Doc: "The question, like `postfix/main_mailer_type`. Defaults to the label. `debconf-get-selections` lists those of installed packages.",
			},
			{Name: "package", Type: cty.String, Exposed: answersFile, Default: "the part of the question before the slash", Doc: "The package that asks it."},
			{
				Name: "type", Type: cty.String, Required: true,
				Doc: "The type of the question: `boolean`, `string`, `select`, `multiselect`, `password`, `text` or `note`.",
			},
			{Name: "value", Type: cty.String, Exposed: answersFile, Required: true, Doc: "The answer. One of type `password` is always sensitive."},
		},
		Identity:  func(a scrolls.Attrs) []string { return []string{argumentsOf(a).question} },
		Secret:    secretAttrs,
		Check:     check,
		Canonical: func(a scrolls.Attrs) scrolls.Attrs { return port.Without(a, "package", "type") },
	},
	Hidden:  []string{"value"},
	Shields: func(g *scrolls.Glyph, _ string) bool { return argumentsOf(g.Attrs).isPassword() },
	Traits:  traits,
}

// arguments are the arguments of a debconf glyph.
type arguments struct{ question, pkg, typ, value string }

func argumentsOf(a scrolls.Attrs) arguments {
	return arguments{
		question: port.Str(a, "question"),
		pkg:      port.Str(a, "package"),
		typ:      port.Str(a, "type"),
		value:    port.Str(a, "value"),
	}
}

var (
	questionName = pattern.Of(`^[A-Za-z0-9][A-Za-z0-9+._/-]*/[A-Za-z0-9+._/-]+$`)
	packageName  = pattern.Of(`^[a-z0-9][a-z0-9+.-]+$`)
)

var types = []string{"boolean", "string", "select", "multiselect", "password", "text", "note"}

func check(a scrolls.Attrs) []scrolls.Problem {
	var problems port.Problems
	args := argumentsOf(a)
	if !questionName().MatchString(args.question) {
		problems.Addf("question", "Not a question's name", "%q is no question of a package, like \"postfix/main_mailer_type\".", args.question)
	} else if !packageName().MatchString(args.owner()) {
		problems.Addf("package", "Not a package's name", "%q can be no Debian package.", args.owner())
	}
	if !slices.Contains(types, args.typ) {
		problems.Addf("type", "Invalid value", "%q is no type of a question. Write one of %s.", args.typ, phrases.AndList(types))
	}
	if strings.ContainsAny(args.value, "\n\x00") {
		problems.Addf("value", "Answer has several lines", "An answer is one line.")
	}
	if args.typ == "boolean" && args.value != "true" && args.value != "false" {
		problems.Addf("value", "Answer is not true or false", "The answer to a boolean question is true or false.")
	}
	return problems
}

// owner returns the package that asks the question: the declared package, or else the question's prefix.
func (args arguments) owner() string {
	prefix, _, _ := strings.Cut(args.question, "/")
	return cmp.Or(args.pkg, prefix)
}

func (args arguments) isPassword() bool { return args.typ == "password" }

func secretAttrs(a scrolls.Attrs) []string {
	if argumentsOf(a).isPassword() {
		return []string{"value"}
	}
	return nil
}
