package port

import (
	"fmt"
	"maps"
	"slices"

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

// CheckEnsure validates the ensure argument. With ensure = "absent", it allows only the arguments named in this call:
// first the one that identifies the resource, then any others.
//
// Deprecated: list those arguments in scrolls.Kind.ReadsIfAbsent, so that the loader ignores the others.
func CheckEnsure(a scrolls.Attrs, name string, also ...string) []scrolls.Problem {
	ensure, written := a["ensure"].(string)
	switch {
	case !written || ensure == "present":
		return nil
	case ensure != "absent":
		return []scrolls.Problem{{Attr: "ensure", Summary: "Invalid value", Detail: fmt.Sprintf("%q is not known here. Write \"present\" or \"absent\".", ensure)}}
	}
	var problems []scrolls.Problem
	for _, attr := range slices.Sorted(maps.Keys(a)) {
		if attr != name && attr != "ensure" && !slices.Contains(also, attr) {
			problems = append(problems, scrolls.Problem{
				Attr: attr, Summary: "Argument has no effect", Detail: fmt.Sprintf("%q says nothing of what is to be absent. Remove it, or ensure.", attr),
			})
		}
	}
	return problems
}

// WithoutPresent returns the attributes without ensure = "present", which is the default.
func WithoutPresent(a scrolls.Attrs) scrolls.Attrs {
	if a["ensure"] != "present" {
		return a
	}
	return Without(a, "ensure")
}
