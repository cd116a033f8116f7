// Package locale implements the kind "locale".
//
// A locale is a directory that localedef(1) creates. The kind also generates preceding glyphs: a line in /etc/locale.gen, so
// that the locale survives an upgrade of Debian's package, and for the default locale an entry in /etc/default/locale.
//
// kind.go declares the arguments, names.go parses locale names, locale.go plans and applies changes, and foreign.go backs up
// the files that somebody added to a locale.
package locale

import (
	"fmt"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// The files that list a Debian host's locales, and set its default locale.
const generated, defaults = "/etc/locale.gen", "/etc/default/locale"

// Kind defines the scroll's `locale` block, which generates a locale and can make it the host's default.
var Kind = port.Kind{
	Sort: "locale", Serves: true,
	Kind: scrolls.Kind{
		Name: "locale", Version: 1, LabelAttr: "name",
		Doc: "A locale that programs can use: a language, with how a country writes dates and numbers. golem makes it with " +
			"`localedef`, and declares its `line` in `/etc/locale.gen`, so that an upgrade makes it, too. The host needs the package " +
			"`locales`, which the same scroll can install. In a file tree, golem writes only the line. When you remove the glyph " +
			"from the scroll, golem removes a locale that it made, and restores the line.",
		Attrs: []scrolls.Attr{
			{Name: "name", Type: cty.String, Doc: "A locale in UTF-8, like `de_DE.UTF-8`, `en_IN` or `C.UTF-8`. Defaults to the label."},
			{
				Name: "default", Type: cty.Bool, Default: "`false`",
				Doc: "Whether it is the host's own, for whoever logs in next. golem then sets `LANG` in `/etc/default/locale`, as an `entry`.",
			},
		},
		Identity:  func(a scrolls.Attrs) []string { return []string{argumentsOf(a).name} },
		Check:     check,
		Brings:    brings,
		Canonical: func(a scrolls.Attrs) scrolls.Attrs { return port.Without(a, "default") },
	},
	Traits: traits,
}

// arguments are the arguments of a locale glyph.
type arguments struct {
	name      string
	isDefault bool
}

func argumentsOf(a scrolls.Attrs) arguments {
	return arguments{name: port.Str(a, "name"), isDefault: a["default"] == true}
}

func check(a scrolls.Attrs) []scrolls.Problem {
	text := argumentsOf(a).name
	if _, ok := parse(text); ok {
		return nil
	}
	return []scrolls.Problem{{Attr: "name", Summary: "Not a locale", Detail: fmt.Sprintf("%q is no locale in UTF-8, like \"de_DE.UTF-8\".", text)}}
}

// brings returns the glyphs that a locale generates. Debian's /etc/locale.gen has a commented-out line for each known locale,
// and the package's upgrade reads that line. So golem's line replaces the comment, unless the line already exists.
func brings(a scrolls.Attrs) []scrolls.Brought {
	var all []scrolls.Brought
	args := argumentsOf(a)
	if n := nameOf(args.name); !n.isBuiltIn() {
		line := n.line() // no other line of Debian's file contains this text
		all = append(all, scrolls.Brought{Kind: "line", Attrs: scrolls.Attrs{"path": generated, "line": line, "match": line}})
	}
	if args.isDefault {
		all = append(all, scrolls.Brought{Kind: "entry", Attrs: scrolls.Attrs{"path": defaults, "format": "env", "key": "LANG", "value": args.name}})
	}
	return all
}
