package enginetest

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// TestChangingOneValueKeepsTheOtherEditsInPlaceInTheFile, in a file that a person has changed.
func TestChangingOneValueKeepsTheOtherEditsInPlaceInTheFile(t *testing.T) {
	entry := func(format string, a scrolls.Attrs) *scrolls.Glyph {
		a["path"], a["format"] = "/etc/conf", format
		return applytest.Glyph("entry", a)
	}
	for name, c := range map[string]struct {
		format, found, old, new string
		others                  func() []*scrolls.Glyph
	}{
		"a member behind a new comment": {
			"keyword", "Include /etc/more\nHostKey /a\nchanges v0\n", "HostKey /a\n", "HostKey /a\n# mine\n",
			func() []*scrolls.Glyph {
				return []*scrolls.Glyph{entry("keyword", scrolls.Attrs{"key": "HostKey", "member": "/b"})}
			},
		},
		"an entry in a region": {
			"env", "changes=v0\n", "changes=", "# mine\nchanges=",
			func() []*scrolls.Glyph {
				region := applytest.Glyph("region", scrolls.Attrs{"path": "/etc/conf", "name": "r", "content": "A=1\n"})
				return []*scrolls.Glyph{region, entry("env", scrolls.Attrs{"key": "B", "value": "2"})}
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := applytest.HostWith(t, map[string]string{"/etc/conf": c.found})
			with := func(value string) *scrolls.Scroll {
				return applytest.ScrollOf(applytest.LeafOf("one", append(c.others(), entry(c.format, scrolls.Attrs{"key": "changes", "value": value}))...))
			}
			h.MustApply(t, with("v1"))
			edited := strings.Replace(h.ReadFile(t, "/etc/conf"), c.old, c.new, 1)
			h.WriteFile(t, "/etc/conf", edited)
			h.MustApply(t, with("v2"))
			h.Content(t, "/etc/conf", strings.Replace(edited, "v1", "v2", 1))
		})
	}
}

func TestARollbackPutsALineBackInPlaceDespiteManuallyAddedLines(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/conf": "a\nb\n"})
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("line", scrolls.Attrs{"path": "/etc/conf", "line": "golem's"}))))
	r, err := h.ApplyWith(applytest.ScrollOf(applytest.LeafOf("one", applytest.LineGlyph("/etc/conf", "next"), applytest.FileGlyph("/etc/later/f", "x"))), "run", func(op, path string) error {
		if op != "rename" || path != "/etc/later/f" {
			return nil
		}
		h.WriteFile(t, "/etc/conf", "his\n"+h.ReadFile(t, "/etc/conf"))
		return unix.ENOSPC
	})
	if err != nil || !r.Partial() {
		t.Fatal(err, r.Outcome)
	}
	h.Content(t, "/etc/conf", "his\na\nb\ngolem's\n")
}

func TestDeclaringAModeDoesNotReorderTheEditsOfTwoScrolls(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/conf": "a\n"})
	if _, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", applytest.LineGlyph("/etc/conf", "first"))), "other"); err != nil {
		t.Fatal(err)
	}
	s := applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("file", scrolls.Attrs{"path": "/etc/conf", "mode": "0600"}), applytest.LineGlyph("/etc/conf", "second")))
	h.MustApply(t, s)
	if r := h.MustApply(t, s); !r.Plan.Empty() {
		t.Errorf("there is more to do: %s", applytest.Changes(r))
	}
}
