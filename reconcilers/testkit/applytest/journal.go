package applytest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"pgregory.net/rapid"

	"golem/scrolls"
	"golem/state"
)

// Reader opens the journal for reading. It backdates the file first, because a reader waits if the journal changed within
// the last tick of the file system's clock.
func (h *TempHost) Reader(t Tester) *state.Reader {
	name, past := filepath.Join(h.Dir, "journal", "planroom.db"), time.Now().Add(-time.Second)
	err := os.Chtimes(name, past, past)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	r, openErr := state.Read(name, state.Options{Root: h.RootDir})
	must(t, errors.Join(err, openErr))
	return r
}

// Backups returns the content of every backup in the journal, or its metadata if it has no content.
func (h *TempHost) Backups(t Tester) []string {
	r := h.Reader(t)
	defer r.Close()
	list, err := r.KeptList()
	must(t, err)
	var all []string
	for _, k := range list {
		if k.Blob == "" {
			all = append(all, string(k.Node))
			continue
		}
		data, err := r.ReadBlob(k.Blob)
		must(t, err)
		all = append(all, string(data))
	}
	return all
}

// DeleteBackups deletes all backups, like "golem backups delete".
func (h *TempHost) DeleteBackups(t Tester) {
	r := h.Reader(t)
	list, err := r.KeptList()
	must(t, errors.Join(err, r.Close()))
	var ids []int64
	for _, k := range list {
		ids = append(ids, k.ID)
	}
	journal, err := state.Open(filepath.Join(h.Dir, "journal", "planroom.db"), state.Options{Root: h.RootDir, LockTimeout: 10 * time.Second})
	must(t, err)
	_, err = journal.DropKept(ids)
	must(t, errors.Join(err, journal.Close()))
}

// CheckJournal fails on a damaged journal.
func (h *TempHost) CheckJournal(t Tester) {
	r := h.Reader(t)
	defer r.Close()
	findings, err := r.Check()
	must(t, err)
	for _, f := range findings {
		if f.Level == state.Damage {
			t.Fatalf("journal: %s: %s", f.What, f.Detail)
		}
	}
}

// InForce fails the test unless the journal lists exactly the glyphs of s as applied under the given scroll name.
func (h *TempHost) InForce(t *rapid.T, s *scrolls.Scroll, lineage string) {
	declared := map[scrolls.Key]bool{}
	if s != nil {
		for _, g := range s.Glyphs() {
			declared[g.Key] = true
		}
	}
	for _, a := range h.Snapshot(t).Applied {
		if a.Lineage == lineage && !declared[a.Key] {
			t.Fatalf("%s is in force after %s", a.Key, Describe(s))
		}
		if a.Lineage == lineage {
			delete(declared, a.Key)
		}
	}
	for key := range declared {
		t.Fatalf("%s is not in force after %s", key, Describe(s))
	}
}

// Snapshot reads the journal.
func (h *TempHost) Snapshot(t Tester) *state.Snapshot {
	r := h.Reader(t)
	defer r.Close()
	snap, err := r.Snapshot()
	must(t, err)
	return snap
}

// Revision returns the number of a scroll's newest revision, or 0.
func (h *TempHost) Revision(t Tester, lineage string) int {
	return h.Snapshot(t).Revision(lineage)
}
