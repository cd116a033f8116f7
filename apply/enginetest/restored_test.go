package enginetest

import (
	"os"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
)

// A journal that somebody restored from a backup lacks the runs since. The plan says so, until golem has run again.
func TestThePlanWarnsOfAJournalRestoredFromABackup(t *testing.T) {
	h := applytest.HostWith(t, nil)
	journal := h.Dir + "/journal/planroom.db"
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/a", "one"))))
	backup, err := os.ReadFile(journal)
	if err != nil {
		t.Fatal(err)
	}
	next := applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/a", "two")))
	told := func() string {
		p, _, err := h.Planned(next, "run")
		if err != nil {
			t.Fatal(err)
		}
		return applytest.PlanText(t, p)
	}
	const warning = "The journal lacks golem's last 1 run"
	if text := told(); strings.Contains(text, warning) {
		t.Errorf("before:\n%s", text)
	}
	h.MustApply(t, next)
	if err := os.WriteFile(journal, backup, 0o600); err != nil {
		t.Fatal(err)
	}
	if text := told(); !strings.Contains(text, warning) {
		t.Errorf("with yesterday's journal:\n%s", text)
	}
	if text := applytest.PlanText(t, h.MustApply(t, next).Plan); !strings.Contains(text, warning) {
		t.Errorf("the apply:\n%s", text)
	}
	if text := told(); strings.Contains(text, warning) {
		t.Errorf("after it:\n%s", text)
	}
}
