package enginetest

import (
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestAMonitorFailsARunOnlyIfItPassedBefore(t *testing.T) {
	h := newShopHost(t)
	passwords := func(ofApp, ofDatabase string) *scrolls.Scroll {
		app, check := applytest.LeafOf("app", applytest.FileGlyph("/etc/app", ofApp)), applytest.CommandCheck("site")
		check.Attrs["monitor"] = true
		app.Checks, app.Policy.Retry.MaxAttempts = []*scrolls.Glyph{check}, 1
		return onWorse("", app, applytest.LeafOf("db", applytest.FileGlyph("/etc/db", ofDatabase)))
	}
	const settled = "app settled, db settled"
	if r := h.run(passwords("a", "b"), settled); len(r.Plan.Checks) > 0 {
		t.Error("the plan lists a check that the run does not make")
	}
	h.run(passwords("c", "b"), settled) // it failed before
	h.run(passwords("b", "b"), settled)
	h.run(passwords("d", "d"), settled) // it fails only between the two leaves
	h.run(passwords("e", "d"), "app rolled_back, db settled")
	h.run(passwords("e", "f"), settled, siteCheck)
}
