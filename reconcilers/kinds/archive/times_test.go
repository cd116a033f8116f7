package archive_test

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// blogOf returns a scroll that unpacks files of one time into /srv/blog. The file "same" is in every version.
func blogOf(t *testing.T, at time.Time, version string, names ...string) *scrolls.Scroll {
	var data bytes.Buffer
	w, texts := tar.NewWriter(&data), map[string]string{"same": "same"}
	for _, name := range names {
		texts[name] = version
	}
	for _, name := range append(names, "same") {
		err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(texts[name])), ModTime: at})
		if _, writeErr := w.Write([]byte(texts[name])); err != nil || writeErr != nil {
			t.Fatal(err, writeErr)
		}
	}
	file := filepath.Join(t.TempDir(), "blog.tar")
	if err := errors.Join(w.Close(), os.WriteFile(file, data.Bytes(), 0o644)); err != nil {
		t.Fatal(err)
	}
	g := applytest.Glyph("archive", scrolls.Attrs{"path": "/srv/blog", "source": map[string]any{
		"path": "blog.tar", "sha256": fmt.Sprintf("%x", sha256.Sum256(data.Bytes())), "size": json.Number(fmt.Sprint(data.Len())),
	}})
	g.Files = map[string]string{"source": file}
	return applytest.ScrollOf(applytest.LeafOf("a", g))
}

func wantArchivesTime(t *testing.T, h *applytest.TempHost, name string, at time.Time, want bool) {
	t.Helper()
	info, err := os.Stat(h.RootDir + "/srv/blog/" + name)
	if err != nil {
		t.Fatal(err)
	}
	if got := info.ModTime().Equal(at); got != want {
		t.Errorf("%s has the archive's time: got %t, want %t", name, got, want)
	}
}

func year(n int) time.Time { return time.Date(n, 1, 1, 0, 0, 0, 0, time.UTC) }

func TestAChangedFileNeverGetsATimeThatItHadBefore(t *testing.T) {
	for _, fixed := range []time.Time{year(2020), year(2100)} {
		h := applytest.NewTempHost(t)
		defer h.Remove()
		h.MustApply(t, blogOf(t, fixed, "one", "index", "lib"))
		wantArchivesTime(t, h, "index", fixed, true)
		h.MustApply(t, blogOf(t, fixed, "two", "index"))
		wantArchivesTime(t, h, "index", fixed, false)
		last := blogOf(t, fixed, "three", "index", "lib")
		h.MustApply(t, last)
		wantArchivesTime(t, h, "index", fixed, false)
		wantArchivesTime(t, h, "lib", fixed, false)
		wantArchivesTime(t, h, "same", fixed, true)
		if p, _, err := h.Planned(last, "run"); err != nil || !p.Empty() {
			t.Errorf("the next plan is not empty, or fails: %v", err)
		}
	}
}

func TestAChangedFileGetsTheArchivesTimeOnlyIfThatIsNewer(t *testing.T) {
	h := applytest.NewTempHost(t)
	defer h.Remove()
	h.MustApply(t, blogOf(t, year(2020), "one", "index"))
	h.MustApply(t, blogOf(t, year(2021), "two", "index"))
	wantArchivesTime(t, h, "index", year(2021), true)
	h.MustApply(t, blogOf(t, year(2020), "three", "index"))
	wantArchivesTime(t, h, "index", year(2020), false)
}

func TestAnUndoAndARollbackRestoreTheTimesOfAnArchive(t *testing.T) {
	h := applytest.NewTempHost(t)
	defer h.Remove()
	var prints []map[string]string
	for _, version := range []string{"one", "two", "three"} {
		h.MustApply(t, blogOf(t, year(2020), version, "index", "of-"+version))
		prints = append(prints, h.Fingerprint(t, true))
	}
	wantBack := func(revision int) {
		t.Helper()
		if diff := applytest.Compare(prints[revision-1], h.Fingerprint(t, true)); diff != "" {
			t.Errorf("the host is not as in revision %d:\n%s", revision, diff)
		}
	}
	failing := blogOf(t, year(2020), "four", "index")
	failing.Leaves[0].Checks, failing.Leaves[0].Policy.Retry.MaxAttempts = []*scrolls.Glyph{applytest.CommandCheck("false")}, 1
	if report, err := h.Apply(failing, "run"); err != nil || !report.Partial() {
		t.Fatalf("the run with a failing check ends with %v", err)
	}
	wantBack(3)
	back := apply.Options{Lineage: "run", Back: &revisions.Back{To: 1}, Run: state.Run{Command: state.CommandRollback}}
	if report, err := h.ApplyAs(context.Background(), back, nil); err != nil || report.Partial() {
		t.Fatalf("the rollback fails: %v %+v", err, applytest.Failures(report))
	}
	wantBack(1)
}
