package port

import (
	"github.com/zclconf/go-cty/cty"

	"golem/scrolls"
)

// This file has helpers for kinds that support ensure = "absent".

// EnsureAttr returns the definition of the ensure argument. The given text documents the effect of "absent", and must
// begin with a verb, like "removes the file".
func EnsureAttr(does string) scrolls.Attr {
	return scrolls.Attr{Name: "ensure", Type: cty.String, Default: "`present`", Doc: "`absent` " + does}
}

// Absent reports whether the attributes have ensure = "absent".
func Absent(a scrolls.Attrs) bool { return Str(a, "ensure") == "absent" }

// WithoutPresent returns the attributes without ensure = "present", which is the default.
func WithoutPresent(a scrolls.Attrs) scrolls.Attrs {
	if a["ensure"] != "present" {
		return a
	}
	return Without(a, "ensure")
}
