// Package hostname implements the kind "hostname". It manages the kernel's current host name, and the name in
// /etc/hostname for the next boot.
//
// It is the smallest kind, and the model for new ones (see docs/new-kind.md). kind.go defines and validates
// the arguments. hostname.go implements single.Resource, and package single derives the plan, the journal's steps and the
// undo from that. traits.go has the decisions that the engine asks of every kind, type.go makes the resource type, and
// conformance_test.go runs the laws of package laws.
package hostname

import (
	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Kind defines the hostname block.
var Kind = port.Kind{
	Sort:   "hostname", // the resource type in the journal
	Traced: true,       // all reads use host.Host, which records them to speed up the next plan
	Writes: writtenFiles,
	Kind: scrolls.Kind{
		Name: "hostname", Version: 1, LabelAttr: "name",
		Doc: "The host's name: the name in `/etc/hostname`, which it boots with, and the name that it has now. A host has one, so " +
			"declare it once in a scroll. In a file tree, golem writes only the file. Programs that read the name when they start " +
			"keep the old one until they restart. Declare an entry in `/etc/hosts` as a `line`: " +
			"`host.hostname` is the new name already in the run that sets it. " +
			"When you remove the glyph from the scroll, both names are again what they were, unless somebody has renamed the host since.",
		Attrs: []scrolls.Attr{{
			Name: "name", Type: cty.String, Exposed: file,
			Doc: "The name, like `web1` or `web1.example.org`. Defaults to the label.",
		}},
		Identity: func(scrolls.Attrs) []string { return []string{resourceName} },
		Facts:    facts,
		Check:    check,
	},
	Traits: traits,
}

// arguments holds a glyph's arguments. Only argumentsOf reads them by name, so a typo elsewhere fails to compile.
type arguments struct {
	Name string
}

func argumentsOf(a scrolls.Attrs) arguments {
	return arguments{Name: port.Str(a, "name")}
}

// facts makes the declared name visible to the scroll, as host.hostname and host.name.
func facts(a scrolls.Attrs) map[string]string {
	args := argumentsOf(a)
	return map[string]string{"hostname": args.Name, "name": args.Name}
}

// check validates the arguments without reading the host. A valid name cannot be mistaken for an option of hostname(1).
func check(a scrolls.Attrs) []scrolls.Problem {
	args := argumentsOf(a)
	var problems port.Problems
	if !validName().MatchString(args.Name) || len(args.Name) > maxLength {
		problems.Addf("name", "Not a host's name",
			"%q must have at most %d letters, digits, dots and hyphens, and begin and end each part between dots with a letter or digit.",
			args.Name, maxLength)
	}
	return problems
}

// resourceName is constant because a host has only one name. The glyph's key is always "hostname:host".
const resourceName = "host"

const maxLength = 64 // HOST_NAME_MAX of Linux

var validName = pattern.Of(`^([A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?)(\.[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?)*$`)
