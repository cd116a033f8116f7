package enginetest

import (
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// The region belongs to another leaf. The rule also holds after somebody has edited the file.
func TestAnEntryInsideARegionIsNotReportedAsAManualChange(t *testing.T) {
	block := applytest.Glyph("region", scrolls.Attrs{"path": "/f.ini", "name": "r", "content": "z=1"})
	key := applytest.Glyph("entry", scrolls.Attrs{"path": "/f.ini", "key": "a.q", "value": "1"})
	for name, first := range map[string][]*scrolls.Leaf{
		"the block was there": {applytest.LeafOf("one", block)},
		"all of them are put": {applytest.LeafOf("one")},
		"the key was there":   {applytest.LeafOf("two", key)},
	} {
		t.Run(name, func(t *testing.T) {
			found := "[a]\nx=1\n"
			h := applytest.HostWith(t, map[string]string{"/f.ini": found})
			h.MustApply(t, applytest.ScrollOf(first...))
			h.WriteFile(t, "/f.ini", "human=1\n"+h.ReadFile(t, "/f.ini"))
			all := applytest.ScrollOf(applytest.LeafOf("one", block), applytest.LeafOf("two", key))
			h.MustApply(t, all)
			before, revision := h.ReadFile(t, "/f.ini"), h.Revision(t, "run")
			if report := h.MustApply(t, all); !report.Plan.Empty() {
				t.Errorf("applied again, it finds %s", applytest.Changes(report))
			}
			if after := h.ReadFile(t, "/f.ini"); after != before || h.Revision(t, "run") != revision {
				t.Errorf("applied again, it is\n%s\nnot\n%s", after, before)
			}
			h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one")))
			if left := h.ReadFile(t, "/f.ini"); left != "human=1\n"+found {
				t.Errorf("undeclared, it is\n%s", left)
			}
		})
	}
}
