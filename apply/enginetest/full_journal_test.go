package enginetest

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestAJournalTooFullForABackupStopsOnlyThatLeafAndSaysSoOnce(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/keep": "keep"})
	leaves := func(full, other []*scrolls.Glyph) *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("full", append(full, applytest.FileGlyph("/etc/one", "1"))...), applytest.LeafOf("other", other...))
	}
	h.MustApply(t, leaves([]*scrolls.Glyph{applytest.FileGlyph("/etc/a", "a"), applytest.FileGlyph("/etc/b", "b")}, []*scrolls.Glyph{applytest.FileGlyph("/etc/c", "c")}))
	large := strings.Repeat("by hand\n", 10_000) // too large for the database itself
	h.WriteFile(t, "/etc/a", large)
	h.WriteFile(t, "/etc/b", large+"more\n")
	without := leaves(nil, []*scrolls.Glyph{applytest.FileGlyph("/etc/c", "changed")})

	report, err := h.ApplyWith(without, "run", func(op, _ string) error {
		if op == "journal blob write" {
			return unix.ENOSPC
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if ended := applytest.Outcomes(report); ended["full"] != apply.RolledBack || ended["other"] != apply.Settled {
		t.Errorf("the leaves ended as %v", ended)
	}
	text := strings.Join(strings.Fields(applytest.ReportText(t, report)), " ")
	if strings.Count(text, "no space left on its file system") != 1 {
		t.Errorf("the report does not say once that the disk is full:\n%s", text)
	}
	h.Content(t, "/etc/a", large)
	h.Content(t, "/etc/b", large+"more\n")
	h.Content(t, "/etc/c", "changed")

	h.MustApply(t, without)
	h.Content(t, "/etc/a", "")
	if backups := h.Backups(t); len(backups) != 2 {
		t.Errorf("with room there are %d backups, want 2", len(backups))
	}
}
