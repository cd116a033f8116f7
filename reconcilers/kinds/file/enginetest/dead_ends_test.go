package enginetest

import (
	"os"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestAnUndoKeepsANewDirectoryThatAProgramWroteToAndSucceeds(t *testing.T) {
	h := applytest.NewProgramHost(t)
	dir := applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/up"})
	report, err := h.Apply(applytest.Once(dir, applytest.Command("w", "run", "half /srv/up/f rows")), "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.ReportText(t, report), "the directory stays: it holds f")
	if pending := h.Snapshot(t).Owed; len(pending) > 0 {
		t.Errorf("the undo of %s is pending", pending[0].Resource)
	}
	h.MustApply(t, applytest.Once(dir))
	h.Content(t, "/srv/up/f", "rows")
}

func TestAnUndoRenamesANewDirectoryToRestoreTheFileThatItReplaced(t *testing.T) {
	h := applytest.NewProgramHost(t)
	h.MustApply(t, applytest.Once(applytest.FileGlyph("/srv/up", "old")))
	dir := applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/up"})
	report, err := h.Apply(applytest.Once(dir, applytest.Command("w", "run", "half /srv/up/f rows")), "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.ReportText(t, report), "moved to /srv/.golem-kept-up")
	h.Content(t, "/srv/up", "old")
	h.MustApply(t, applytest.Once(dir))
	h.Content(t, "/srv/.golem-kept-up/f", "rows")
}

func TestTheNextRunRemovesANewDirectoryWhoseFileAnUndoFailedToDelete(t *testing.T) {
	h := applytest.NewProgramHost(t)
	found := h.Fingerprint(t, false)
	refuseRemoval := func(op, path string) error {
		if _, err := os.Lstat(h.RootDir + path); err == nil && op == "rename" && path == "/up/f" {
			return os.ErrPermission
		}
		return nil
	}
	scroll := applytest.Once(applytest.Glyph("directory", scrolls.Attrs{"path": "/up"}), applytest.FileGlyph("/up/f", "x"), applytest.Command("w", "run", "fail now"))
	if _, err := h.ApplyWith(scroll, "run", refuseRemoval); err != nil {
		t.Fatal(err)
	}
	h.Content(t, "/up/f", "x")
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Fingerprint(t, false)); diff != "" {
		t.Error(diff)
	}
}

// The file is a terabyte of holes, so a golem that reads it runs into the time limit of the tests.
func TestEditingAHugeFileIsRefusedWithoutReadingIt(t *testing.T) {
	for _, edit := range []*scrolls.Glyph{
		applytest.LineGlyph("/huge.ini", "a = 1"),
		applytest.Glyph("region", scrolls.Attrs{"path": "/huge.ini", "name": "r", "content": "a = 1\n"}),
		applytest.Glyph("entry", scrolls.Attrs{"path": "/huge.ini", "key": "main.a", "value": "1"}),
	} {
		for _, isManaged := range []bool{false, true} {
			h := applytest.HostWith(t, map[string]string{"/huge.ini": ""})
			if isManaged {
				h.MustApply(t, applytest.Once(edit))
			}
			if err := os.Truncate(h.RootDir+"/huge.ini", 1<<40); err != nil {
				t.Fatal(err)
			}
			if _, err := h.Apply(applytest.Once(edit), "run"); err == nil || !strings.Contains(err.Error(), "too large to be edited") {
				t.Errorf("%s: %v", edit.Key, err)
			}
		}
	}
}
