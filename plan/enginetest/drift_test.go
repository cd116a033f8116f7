package enginetest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"golem/plan"
)

func TestDriftSaysWhoChangedEachKey(t *testing.T) {
	h := newTree(t)
	was := leaf("a", "/still", "/host", "/scroll", "/both", "/gone")
	h.apply(was)
	none := plan.CompareDrift(h.plan(was), h.plan(was))
	says(t, printed(t, plan.Style{}, none.Text), "No drift. 5 glyphs match revision 1 and the scroll.")

	h.write("/host", "edited")
	h.write("/both", "edited")
	drift := plan.CompareDrift(h.plan(was), h.plan(leaf("a", "/still", "/host", "/scroll=2", "/both=2", "/new")))
	says(t, printed(t, plan.Style{}, drift.Text), "since revision 1",
		"host ! file:/host changed by hand", "-edited", "~ ! file:/both change; changed by hand",
		"~ file:/scroll change", "Changed: 3 in the scroll, 1 on the host, 1 in both; 1 unchanged.")

	var text strings.Builder
	var doc struct {
		Moved   []struct{ Key, By, Op string }
		Summary map[string]int
	}
	h.must(drift.JSON(&text))
	h.must(json.Unmarshal([]byte(text.String()), &doc))
	equal(t, "moved", doc.Moved,
		"[{file:/both both replace} {file:/gone scroll remove} {file:/host host } {file:/new scroll install} {file:/scroll scroll replace}]")
	equal(t, "the summary", doc.Summary, "map[both:1 host:1 scroll:3 unmoved:1]")
}

func TestDriftHasNoDiffOfAFileThatTheScrollMakesSecret(t *testing.T) {
	h := newTree(t)
	h.apply(file("/x", "1"))
	h.write("/x", "a new password")
	drift := plan.CompareDrift(h.plan(file("/x", "1")), h.plan(block("file", "/x", secretContent, `mode = "0644"`)))
	var text strings.Builder
	h.must(drift.JSON(&text))
	fmt.Fprint(&text, printed(t, plan.Style{Verbose: true}, drift.Text))
	if strings.Contains(text.String(), "a new password") || drift.Empty() {
		t.Errorf("the drift is\n%s", &text)
	}
}
