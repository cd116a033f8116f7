package enginetest

import (
	"fmt"
	"strings"
	"testing"

	"golem/plan"
	"golem/reconcilers/testkit/applytest"
)

// TestACreatedParentWithUnmanagedFilesStaysAndIsReported: a directory that golem made for a file stays if somebody put something
// into it. Plan and report say so, and what is in it.
func TestACreatedParentWithUnmanagedFilesStaysAndIsReported(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/x": ""})
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/srv/d/sub/f", "x"), applytest.FileGlyph("/srv/e/f", "x"))))
	h.WriteFile(t, "/srv/d/sub/his", "his")
	const want = "[{/srv/d/sub left as it is: it holds his} {/srv/d left as it is: it holds sub} {/srv left as it is: it holds d}]"
	p, _, err := h.Planned(nil, "run")
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(p.Document().Remains); got != want {
		t.Errorf("the plan says %s", got)
	}
	var text strings.Builder
	if err := p.Text(plan.NewPrinter(&text, plan.Style{})); err != nil || !strings.Contains(text.String(), "/srv/d/sub  left as it is: it holds his") {
		t.Errorf("the plan says %v\n%s", err, text.String())
	}
	report := h.MustApply(t, nil)
	if got := fmt.Sprint(report.Remains); got != want {
		t.Errorf("the report says %s", got)
	}
	text.Reset()
	if err := report.Text(plan.NewPrinter(&text, plan.Style{})); err != nil || !strings.Contains(text.String(), "/srv/d/sub: it holds his") {
		t.Errorf("the report says %v\n%s", err, text.String())
	}
	if h.ReadFile(t, "/srv/d/sub/his") != "his" {
		t.Error("his file is not his any more")
	}
}

// The same holds where the leaf fails.
func TestAParentThatAFailedLeafLeavesIsNamed(t *testing.T) {
	h := applytest.ProgramsAt(applytest.HostWith(t, nil))
	s := applytest.Once(applytest.FileGlyph("/srv/d/sub/f", "x"), applytest.Command("his", "run", "put /srv/d/sub/his x"), applytest.Command("bad", "run", "fail no"))
	r, err := h.Apply(s, "run")
	if err != nil || !r.Partial() {
		t.Fatalf("%v %s", err, applytest.ReportText(t, r))
	}
	const want = "[{/srv/d/sub left as it is: it holds his} {/srv/d left as it is: it holds sub} {/srv left as it is: it holds d}]"
	if got := fmt.Sprint(r.Remains); got != want {
		t.Errorf("the report says %s\n%s", got, applytest.ReportText(t, r))
	}
	h.CheckJournal(t)
}
