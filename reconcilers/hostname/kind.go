// Package hostname keeps the host's name: the one that runs, and the one that it boots with.
//
// It is the smallest kind there is, and the one to copy from: kind.go declares what a scroll can say,
// hostname.go how the name is read and set. Package single works out the rest, and
// conformance_test.go holds both to the contract of port.Reconciler.
package hostname

import (
	"fmt"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/scrolls/pattern"
)

// Kind is the kind "hostname".
var Kind = port.Kind{
	Sort:   "hostname",
	Traced: true,
	Writes: func(*scrolls.Glyph) []string { return []string{file} },
	Kind: scrolls.Kind{
		Name: "hostname", Version: 1, LabelAttr: "name",
		Doc: "The host's name: the name in `/etc/hostname`, which it boots with, and the name that it has now. A host has one, so " +
			"declare it once in a scroll. In a file tree, golem writes only the file. Programs that read the name when they start " +
			"keep the old one until they restart. Declare an entry in `/etc/hosts` as a `line`: " +
			"`host.hostname` is the new name already in the run that sets it. When you remove the glyph from the scroll, both names are again what they were, " +
			"unless somebody has renamed the host since.",
		Attrs:    []scrolls.Attr{{Name: "name", Type: cty.String, Exposed: "/etc/hostname", Doc: "The name, like `web1` or `web1.example.org`. Defaults to the label."}},
		Identity: func(scrolls.Attrs) []string { return []string{theHost} },
		Facts: func(a scrolls.Attrs) map[string]string {
			return map[string]string{"hostname": port.Str(a, "name"), "name": port.Str(a, "name")}
		},
		Check: func(a scrolls.Attrs) []scrolls.Problem {
			name := port.Str(a, "name")
			if valid().MatchString(name) && len(name) <= longest {
				return nil
			}
			return []scrolls.Problem{{Attr: "name", Summary: "Not a host's name", Detail: fmt.Sprintf(
				"%q must have at most %d letters, digits, dots and hyphens, and begin and end each part between dots with a letter or digit.", name, longest)}}
		},
	},
}

// theHost stands for the host in keys: it has one name.
const theHost = "host"

const longest = 64 // HOST_NAME_MAX of Linux

var valid = pattern.Of(`^([A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?)(\.[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?)*$`)
