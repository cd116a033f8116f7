package apt_test

import (
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

func pinned(name, version string) *scrolls.Leaf {
	return applytest.LeafOf(name, applytest.Glyph("apt", scrolls.Attrs{"name": name, "version": version}))
}

func unpinned(name string) *scrolls.Leaf {
	return applytest.LeafOf(name, applytest.Glyph("apt", scrolls.Attrs{"name": name}))
}

func TestRemovingAPinKeepsTheVersionIfItProvidesADeclaredVirtualPackage(t *testing.T) {
	for name, way := range map[string][]*scrolls.Scroll{
		"the name comes first": {applytest.ScrollOf(pinned("mail", "1.*")), applytest.ScrollOf(unpinned("mta"), unpinned("mail"))},
		"the pin goes":         {applytest.ScrollOf(pinned("mail", "2.0"), unpinned("mta")), applytest.ScrollOf(unpinned("mail"), unpinned("mta"))},
		"its glyph goes":       {applytest.ScrollOf(pinned("mail", "2.0"), unpinned("mta")), applytest.ScrollOf(unpinned("mta"))},
	} {
		t.Run(name, func(t *testing.T) {
			h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("mail", "1.0"), applytest.Pkg("mail", "2.0", "provides mta")}, "mail=1.0!")
			found := h.Print(t)
			for _, s := range way {
				h.MustApply(t, s)
			}
			if is := h.Print(t)["package mail"]; !strings.HasSuffix(is, " 2.0") {
				t.Errorf("mail is %q, which provides no mta", is)
			}
			h.MustApply(t, nil)
			if diff := applytest.Compare(found, h.Print(t)); diff != "" {
				t.Errorf("destroy did not give the host back:\n%s", diff)
			}
		})
	}
}

func TestAPinnedPackageKeptAsADependencyIsUpgradedWhenDeclaredUnpinned(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("lib", "1.0"), applytest.Pkg("lib", "2.0"), applytest.Pkg("tool", "1.0", "depends lib")})
	h.MustApply(t, applytest.ScrollOf(pinned("lib", "1.0"), unpinned("tool")))
	h.MustApply(t, applytest.ScrollOf(unpinned("tool")))
	h.MustApply(t, applytest.ScrollOf(unpinned("lib"), unpinned("tool")))
	if is := h.Print(t)["package lib"]; !strings.HasSuffix(is, " 2.0") {
		t.Errorf("declared without a version, lib is %q", is)
	}
}
