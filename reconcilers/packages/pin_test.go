package packages_test

import (
	"strings"
	"testing"

	"golem/reconcilers/fake"
	. "golem/reconcilers/suite/applytest"
	"golem/scrolls"
)

func pinned(name, version string) *scrolls.Leaf {
	return LeafOf(name, Glyph("apt", scrolls.Attrs{"name": name, "version": version}))
}

func unpinned(name string) *scrolls.Leaf {
	return LeafOf(name, Glyph("apt", scrolls.Attrs{"name": name}))
}

func TestAPinThatGoesLeavesAVersionThatProvidesWhatIsDeclared(t *testing.T) {
	for name, way := range map[string][]*scrolls.Scroll{
		"the name comes first": {ScrollOf(pinned("mail", "1.*")), ScrollOf(unpinned("mta"), unpinned("mail"))},
		"the pin goes":         {ScrollOf(pinned("mail", "2.0"), unpinned("mta")), ScrollOf(unpinned("mail"), unpinned("mta"))},
		"its glyph goes":       {ScrollOf(pinned("mail", "2.0"), unpinned("mta")), ScrollOf(unpinned("mta"))},
	} {
		t.Run(name, func(t *testing.T) {
			h := AptHost(t, []*fake.Package{Pkg("mail", "1.0"), Pkg("mail", "2.0", "provides mta")}, "mail=1.0!")
			found := h.Print(t)
			for _, s := range way {
				h.MustApply(t, s)
			}
			if is := h.Print(t)["package mail"]; !strings.HasSuffix(is, " 2.0") {
				t.Errorf("mail is %q, which provides no mta", is)
			}
			h.MustApply(t, nil)
			if diff := Compare(found, h.Print(t)); diff != "" {
				t.Errorf("destroy did not give the host back:\n%s", diff)
			}
		})
	}
}

func TestAPinDoesNotOutlastATimeAsADependency(t *testing.T) {
	h := AptHost(t, []*fake.Package{Pkg("lib", "1.0"), Pkg("lib", "2.0"), Pkg("tool", "1.0", "depends lib")})
	h.MustApply(t, ScrollOf(pinned("lib", "1.0"), unpinned("tool")))
	h.MustApply(t, ScrollOf(unpinned("tool")))
	h.MustApply(t, ScrollOf(unpinned("lib"), unpinned("tool")))
	if is := h.Print(t)["package lib"]; !strings.HasSuffix(is, " 2.0") {
		t.Errorf("declared without a version, lib is %q", is)
	}
}
