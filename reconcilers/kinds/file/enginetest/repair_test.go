package enginetest

import (
	"maps"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// A handEdit is a change by hand to the text of one glyph in /etc/conf.
type handEdit struct {
	name, kind    string
	attrs         scrolls.Attrs
	found, edited string
	// undone is the file after the undo. backup is a text that must be in a backup; with "" there must be none.
	undone, backup string
}

var (
	rootLogin = scrolls.Attrs{"match": "^#?Root", "line": "Root no"}
	rootEntry = scrolls.Attrs{"format": "keyword", "key": "Root", "value": "no"}
	quietWord = scrolls.Attrs{"format": "env", "key": "ARGS", "word": "quiet"}
)

// apply applies the glyph, and makes the change by hand.
func (e handEdit) apply(t *testing.T) (*applytest.TempHost, *scrolls.Scroll) {
	attrs := maps.Clone(e.attrs)
	attrs["path"] = "/etc/conf"
	h, s := applytest.HostWith(t, map[string]string{"/etc/conf": e.found}), applytest.Leaves([]*scrolls.Glyph{applytest.Glyph(e.kind, attrs)})
	h.MustApply(t, s)
	h.WriteFile(t, "/etc/conf", e.edited)
	return h, s
}

func (e handEdit) checkUndo(t *testing.T, h *applytest.TempHost) {
	h.MustApply(t, nil)
	h.Content(t, "/etc/conf", e.undone)
	backups := strings.Join(h.Backups(t), "")
	if !strings.Contains(backups, e.backup) || (e.backup == "" && backups != "") {
		t.Errorf("the backups have %q, want %q", backups, e.backup)
	}
}

func TestAnUndoAfterARepairRestoresTheOriginal(t *testing.T) {
	for _, e := range []handEdit{
		{"a changed line", "line", rootLogin, "a\n#Root key\nb\n", "a\nRoot yes\nb\n", "a\n#Root key\nb\n", "Root yes"},
		{"the original put back", "line", rootLogin, "a\n#Root key\nb\n", "a\n#Root key\nb\n", "a\n#Root key\nb\n", ""},
		{"a deleted last line", "line", rootLogin, "a\r\n#Root key", "a\r\n", "a\r\n#Root key", ""},
		{"a deleted line after one without an ending", "line", rootLogin, "a", "a\n", "a", ""},
		{"a line deleted with its neighbours", "line", rootLogin, "a\nb\n#Root key\nc\nd\n", "a\nd\n", "a\nd\n#Root key\n", ""},
		{"another line in place of a plain one", "line", scrolls.Attrs{"line": "key ada"}, "a\n", "a\nkey bob\n", "a\nkey bob\n", ""},
		{"a key that overrides golem's", "entry", rootEntry, "Port 22\nRoot  key\n", "Root yes\nPort 22\nRoot  no\n", "Port 22\nRoot  key\n", "Root yes"},
		{"a deleted key", "entry", rootEntry, "Root  key # why\nPort 22\n", "Port 23\n", "Root  key # why\nPort 23\n", ""},
		{"a word that was there", "entry", quietWord, "ARGS='quiet splash'\n", "ARGS='splash'\n", "ARGS='quiet splash'\n", ""},
		{"a word that golem added", "entry", quietWord, "ARGS=splash\n", "ARGS=\"splash\"\n", "ARGS=splash\n", ""},
	} {
		t.Run(e.name, func(t *testing.T) {
			h, s := e.apply(t)
			applytest.Says(t, applytest.Changes(h.MustApply(t, s)), "by hand")
			e.checkUndo(t, h)
		})
	}
}

func TestAnUndoWithoutARepairRemovesOnlyGolemsOwnLine(t *testing.T) {
	noSwap, data := scrolls.Attrs{"match": "swap", "ensure": "absent"}, scrolls.Attrs{"match": "^Root", "line": "Root no", "on_many": "all"}
	for _, e := range []handEdit{
		{"a changed line", "line", rootLogin, "a\n#Root key\nb\n", "a\nRoot yes\nb\n", "a\nRoot yes\nb\n", "#Root key"},
		{"a changed line that golem added", "line", rootLogin, "a\n", "a\nRoot \"no\"\nb\n", "a\nRoot \"no\"\nb\n", ""},
		{"a deleted line", "line", rootLogin, "a\n#Root key\nb\n", "a\nb\n", "a\nb\n", "#Root key"},
		{"a line that golem never changed", "line", rootLogin, "Root no\n", "Root yes\n", "Root yes\n", ""},
		{"a further match", "line", data, "Root key\na\n", "Root no\na\nRoot yes\n", "Root key\na\nRoot yes\n", ""},
		{"a new line that is to be absent", "line", noSwap, "old swap\na\n", "a\nnew swap\n", "old swap\na\nnew swap\n", ""},
	} {
		t.Run(e.name, func(t *testing.T) {
			h, _ := e.apply(t)
			e.checkUndo(t, h)
		})
	}
}
