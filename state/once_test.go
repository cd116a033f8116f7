package state

import (
	"os"
	"path/filepath"
	"testing"

	"golem/scrolls"
)

// journalOfOne makes a journal whose one revision declares one file.
func journalOfOne(t *testing.T, content string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "home", "planroom.db")
	j, run := open(t, path, Options{}), &Run{Lineage: "web", Command: "apply"}
	s := install(run, "base", "file:/a", content, nil)
	begin(t, j, run, s)
	done(t, j, s)
	commit(t, j, run, "settled", Declared{Leaf: "base", Glyphs: []*scrolls.Glyph{s.Glyphs[0].New}})
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestAGlyphIsReadOnceForSnapshotRevisionAndSteps(t *testing.T) {
	r := must(Read(journalOfOne(t, "one"), Options{}))
	defer r.Close()
	for _, s := range []*store{&r.store, &open(t, journalOfOne(t, "one"), Options{}).store} {
		g, rev := snapshot(t, s).Applied[0].Glyph, must(s.Revision("web", 1))
		if rev.Declared[0].Glyphs[0] != g || must(s.StepsOf(rev.Run.ID))[0].Glyphs[0].New != g {
			t.Error("it was read again")
		}
	}
}

func TestAReaderForgetsTheGlyphsOfAJournalThatWasReplaced(t *testing.T) {
	path := journalOfOne(t, "one")
	r := must(Read(path, Options{}))
	defer r.Close()
	snapshot(t, r)
	if err := os.Rename(journalOfOne(t, "two"), path); err != nil {
		t.Fatal(err)
	}
	if diff := differs(glyph("file:/a", "two").Attrs, must(r.Revision("web", 1)).Declared[0].Glyphs[0].Attrs); diff != "" {
		t.Error(diff)
	}
}

func TestAnOutlineIsASnapshotWithoutTheManagedGlyphs(t *testing.T) {
	j, run := open(t, journalOfOne(t, "one"), Options{}), &Run{Lineage: "web", Command: "apply"}
	begin(t, j, run, install(run, "base", "file:/b", "x", nil))
	do(t, j, func(tx *Tx) error { return tx.SetPending(&Pending{Run: run.ID, Body: []byte("{}")}) })
	want := snapshot(t, j)
	want.Applied, want.Order, want.Claims, want.Records = nil, nil, nil, map[string]*Record{}
	if diff := differs(want, must(j.Outline())); diff != "" || want.Dead == nil {
		t.Errorf("with the unfinished run %v:\n%s", want.Dead, diff)
	}
}
