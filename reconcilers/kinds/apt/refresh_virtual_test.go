package apt_test

import (
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

func TestAptListsAreUpdatedIfOnlyAnOldVersionProvidesAVirtualPackage(t *testing.T) {
	old := &fake.Package{Name: "postman", Version: "1.0", Arch: "all", Provides: "mta"}
	h := applytest.AptHost(t, []*fake.Package{old, applytest.Pkg("postman", "2.0")})
	_, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("apt", scrolls.Attrs{"name": "mta"}))), "run")
	if err == nil || !strings.Contains(err.Error(), "Unknown package") {
		t.Errorf("the error is %v", err)
	}
	if !slices.ContainsFunc(applytest.RunsOf(h.Machine), func(run string) bool { return strings.HasSuffix(run, " update") }) {
		t.Errorf("golem ran only %q", applytest.RunsOf(h.Machine))
	}
}
