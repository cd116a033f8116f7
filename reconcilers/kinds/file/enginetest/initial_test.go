package enginetest

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

const oncePath = "/etc/app/conf"

// once declares oncePath with overwrite = false. The further attributes come in pairs.
func once(content string, more ...any) *scrolls.Glyph {
	a := scrolls.Attrs{"path": oncePath, "content": content, "overwrite": false}
	for pair := range slices.Chunk(more, 2) {
		a[pair[0].(string)] = pair[1]
	}
	return applytest.Glyph("file", a)
}

func wantMode(t *testing.T, h *applytest.TempHost, want os.FileMode) {
	t.Helper()
	st, err := os.Stat(h.RootDir + oncePath)
	if err != nil {
		t.Fatal(err)
	}
	if st.Mode().Perm() != want {
		t.Fatalf("the mode is %v, want %v", st.Mode(), want)
	}
}

func wantNoChange(t *testing.T, h *applytest.TempHost, s *scrolls.Scroll) {
	t.Helper()
	if r := h.MustApply(t, s); !r.Plan.Empty() {
		t.Fatalf("another run changes something: %s", applytest.Changes(r))
	}
}

func TestInitialContentIsOnlyWrittenIfTheFileIsMissing(t *testing.T) {
	h := applytest.HostWith(t, nil)
	h.MustApply(t, applytest.Once(once("first\n", "mode", "0600")))
	h.MustApply(t, applytest.Once(once("second\n", "mode", "0600")))
	h.Content(t, oncePath, "first\n")
	s := applytest.Once(once("second\n", "mode", "0600"))
	for _, edited := range []string{"", "edited\n"} {
		h.WriteFile(t, oncePath, edited)
		wantNoChange(t, h, s)
	}
	if err := os.Chmod(h.RootDir+oncePath, 0o666); err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.Changes(h.MustApply(t, s)), "changed by hand: mode 0666")
	wantMode(t, h, 0o600)
	h.Content(t, oncePath, "edited\n")
	if err := os.Remove(h.RootDir + oncePath); err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.Changes(h.MustApply(t, s)), "removed by hand")
	h.Content(t, oncePath, "second\n")
	wantMode(t, h, 0o600)
}

// Each story is a list of scrolls and of somebody's edits, and ends with a destroy.
func TestUndoingAFileWithOverwriteFalseKeepsItOnlyIfItWasEdited(t *testing.T) {
	whole := func() *scrolls.Glyph { return once("whole\n", "overwrite", true, "mode", "0600") }
	first := func() *scrolls.Glyph { return once("first\n", "mode", "0600") }
	line := func() *scrolls.Glyph { return applytest.LineGlyph(oncePath, "line") }
	const edited = "edited\n"
	for name, c := range map[string]struct {
		found        string
		story        []any
		has          string // before the destroy
		left, backup string // after it; "" for the host as it was
		mode         os.FileMode
	}{
		"untouched":           {story: []any{applytest.Once(first())}, has: "first\n"},
		"another content":     {story: []any{applytest.Once(first()), applytest.Once(once("second\n"))}, has: "first\n"},
		"edited":              {story: []any{applytest.Once(first()), edited}, has: edited, left: edited, mode: 0o600},
		"edited and reverted": {story: []any{applytest.Once(first()), edited, applytest.Once(once("x", "mode", "0640")), "first\n"}, has: "first\n", backup: "first\n"},
		"found":               {found: "found\n", story: []any{applytest.Once(first())}, has: "found\n"},
		"found as declared":   {found: "first\n", story: []any{applytest.Once(first())}, has: "first\n"},
		"found and edited":    {found: "found\n", story: []any{applytest.Once(first()), edited}, has: edited, left: edited, mode: 0o644},
		"with a line":         {story: []any{applytest.Once(first(), line())}, has: "first\nline\n"},
		"after a line":        {story: []any{applytest.Once(line()), applytest.ScrollOf(applytest.LeafOf("a", line()), applytest.LeafOf("b", first()))}, has: "first\nline\n"},
		"the line stays":      {story: []any{applytest.Once(first(), line()), applytest.Once(line())}, has: "line\n"},
		"a line, and edited":  {story: []any{applytest.Once(first(), line()), "edited\nline\n"}, has: "edited\nline\n", left: edited, mode: 0o600},
		"was whole":           {story: []any{applytest.Once(whole()), applytest.Once(first())}, has: "whole\n"},
		"was whole, edited":   {story: []any{applytest.Once(whole()), edited, applytest.Once(first())}, has: edited, left: edited, mode: 0o600},
		"replaced one":        {found: "found\n", story: []any{applytest.Once(whole()), applytest.Once(first())}, has: "whole\n"},
		"replaced one, edited": {
			found: "found\n", story: []any{applytest.Once(whole()), applytest.Once(first()), edited}, has: edited, left: edited, backup: "found\n", mode: 0o600,
		},
		"becomes whole": {story: []any{applytest.Once(first()), applytest.Once(whole())}, has: "whole\n"},
		"edited, becomes whole": {
			story: []any{applytest.Once(first()), edited, applytest.Once(whole())}, has: "whole\n", left: edited, backup: edited, mode: 0o600,
		},
		"was a link": {story: []any{applytest.Once(applytest.Glyph("link", scrolls.Attrs{"path": oncePath, "target": "x"})), applytest.Once(first())}, has: "first\n"},
	} {
		t.Run(name, func(t *testing.T) {
			h := applytest.HostWith(t, nil)
			if c.found != "" {
				h.WriteFile(t, oncePath, c.found)
			}
			was := h.Fingerprint(t, true)
			for _, next := range c.story {
				if text, isEdit := next.(string); isEdit {
					h.WriteFile(t, oncePath, text)
					continue
				}
				h.MustApply(t, next.(*scrolls.Scroll))
				wantNoChange(t, h, next.(*scrolls.Scroll))
			}
			h.Content(t, oncePath, c.has)
			told := applytest.Changes(h.MustApply(t, nil))
			h.CheckJournal(t)
			if got := strings.Join(h.Backups(t), "|"); got != c.backup {
				t.Errorf("the backups are %q, want %q", got, c.backup)
			}
			if c.left == "" {
				if diff := applytest.Compare(was, h.Fingerprint(t, true)); diff != "" {
					t.Error(diff)
				}
				return
			}
			h.Content(t, oncePath, c.left)
			if wantMode(t, h, c.mode); c.mode == 0o600 && c.has != "whole\n" {
				applytest.Says(t, told, "left as it is: it was edited since golem wrote it")
			}
		})
	}
}

func TestAFileWithOverwriteFalseDoesNotReplaceASymlink(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/app/real": "real\n"})
	if err := os.Symlink("real", h.RootDir+oncePath); err != nil {
		t.Fatal(err)
	}
	was := h.Fingerprint(t, true)
	h.MustApply(t, applytest.Once(once("first\n")))
	wantNoChange(t, h, applytest.Once(once("first\n")))
	if _, err := h.Apply(applytest.Once(once("first\n", "mode", "0600")), "run"); err == nil || !strings.Contains(err.Error(), "follow = true") {
		t.Errorf("a mode on a link: %v", err)
	}
	if diff := applytest.Compare(was, h.Fingerprint(t, true)); diff != "" {
		t.Error(diff)
	}
	h.MustApply(t, applytest.Once(once("first\n", "mode", "0600", "follow", true)))
	wantMode(t, h, 0o600)
	h.Content(t, oncePath, "real\n")
}

func TestAFailedApplyRemovesANewFileWithOverwriteFalseUnlessItWasEdited(t *testing.T) {
	for _, edited := range []string{"", "edited\n"} {
		h := applytest.HostWith(t, nil)
		s := applytest.Once(once("first\n"), applytest.FileGlyph("/etc/other", "x"))
		report, err := h.ApplyWith(s, "run", func(op, at string) error {
			switch {
			case op != "rename" || at != "/etc/other":
				return nil
			case edited == "":
				return unix.ENOSPC
			}
			return errors.Join(unix.ENOSPC, os.WriteFile(h.RootDir+oncePath, []byte(edited), 0o644))
		})
		if err != nil || len(applytest.Failures(report)) == 0 {
			t.Fatalf("%v: %+v", err, report)
		}
		if h.Content(t, oncePath, edited); edited != "" {
			applytest.Says(t, applytest.ReportText(t, report), "the file stays")
		}
	}
}

func TestAFileWithOverwriteFalseIsRecoveredAfterACrashAtAnyPoint(t *testing.T) {
	for _, crashes := range []string{"apply", "destroy"} {
		for n, died := 1, true; died; n++ {
			h := applytest.HostWith(t, nil)
			was := h.Fingerprint(t, true)
			s := applytest.Once(once("first\n", "mode", "0600"))
			if crashes == "apply" {
				died = h.DiesAt(t, s, n)
			}
			h.MustApply(t, s)
			h.Content(t, oncePath, "first\n")
			wantMode(t, h, 0o600)
			if crashes == "destroy" {
				died = h.DiesAt(t, nil, n)
			}
			h.MustApply(t, nil)
			if diff := applytest.Compare(was, h.Fingerprint(t, true)); diff != "" {
				t.Fatalf("%s, killed at %d: %s", crashes, n, diff)
			}
		}
	}
}

func TestTheDiffOfAnEditDoesNotRevealSensitiveInitialContent(t *testing.T) {
	h := applytest.HostWith(t, nil)
	r := h.MustApply(t, applytest.Once(once("hunter2\n", "sensitive", true), applytest.LineGlyph(oncePath, "line")))
	if text := applytest.PlanText(t, r.Plan); strings.Contains(text, "hunter2") || strings.Contains(text, "+line") {
		t.Error(text)
	}
}
