// Package enginetest crosses each way to declare a path with each feature that must know whose bytes the path holds.
// The restore of a backup needs the fakes of package backup, so its column is TestLawARestoreReplacesExactlyTheApplicationsBytes there.
package enginetest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// firstText is the content of a file before a program changes it. It is valid in the env_file of a project.
const firstText = "A=1\n"

// A way declares one file in a directory.
type way struct {
	name    string
	file    string // relative to the directory
	declare func(dir string) *scrolls.Glyph
	isThere bool // the file exists before golem
	isData  bool // the bytes are the application's
	// toleratesEdits is true if golem's content stays as a program has changed it.
	toleratesEdits bool
}

func pathGlyph(kind string, attrs ...any) func(string) *scrolls.Glyph {
	return func(dir string) *scrolls.Glyph {
		a := scrolls.Attrs{"path": dir + "/it"}
		for i := 0; i < len(attrs); i += 2 {
			a[attrs[i].(string)] = attrs[i+1]
		}
		return applytest.Glyph(kind, a)
	}
}

var ways = []way{
	{name: "content", file: "it", declare: pathGlyph("file", "content", firstText)},
	{
		name: "URL", file: "it", isThere: true, // so golem downloads nothing
		declare: pathGlyph("file", "source", "https://example.invalid/it", "sha256", fmt.Sprintf("%x", sha256.Sum256([]byte(firstText)))),
	},
	{name: "first content", file: "it", isData: true, declare: pathGlyph("file", "content", firstText, "overwrite", false)},
	{name: "first content, too late", file: "it", isThere: true, isData: true, declare: pathGlyph("file", "content", "B=1\n", "overwrite", false)},
	{name: "mode", file: "it", isThere: true, isData: true, declare: pathGlyph("file", "mode", "0600")},
	{name: "absent", file: "it", declare: pathGlyph("file", "ensure", "absent")},
	{name: "link", file: "it", declare: pathGlyph("link", "target", "/etc/found")},
	{name: "line", file: "it", isData: true, declare: func(dir string) *scrolls.Glyph { return applytest.LineGlyph(dir+"/it", "B=1") }},
	{name: "archive", file: "code/lib/a", declare: func(dir string) *scrolls.Glyph { return applytest.Archive(dir+"/code", "app-2.tar.gz", nil) }},
	{name: "checkout", file: "code/" + trackedFile, toleratesEdits: true, declare: func(dir string) *scrolls.Glyph {
		return applytest.Glyph("git", scrolls.Attrs{"path": dir + "/code", "source": "/repo"})
	}},
}

// forEachWay runs a feature's column of the table.
func forEachWay(t *testing.T, test func(t *testing.T, w way)) {
	t.Parallel()
	for _, w := range ways {
		t.Run(w.name, func(t *testing.T) { test(t, w) })
	}
}

const dataDir = "/srv/data"

func rollBackWithData(t *testing.T, h *appHost) *apply.Report {
	t.Helper()
	r, err := h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Back: &revisions.Back{WithData: true}}, nil)
	if err != nil || r.Partial() {
		t.Fatalf("the rollback fails: %v %+v", err, applytest.Failures(r))
	}
	return r
}

// release returns a scroll whose migration follows some glyphs.
func release(version string, glyphs ...*scrolls.Glyph) *scrolls.Scroll {
	migrate := applytest.Command("migrate", "run", []any{"migrate", version}, "checkpoint", []any{dataDir})
	return applytest.Once(append(glyphs, migrate)...)
}

func TestACheckpointHasExactlyTheApplicationsBytes(t *testing.T) {
	forEachWay(t, func(t *testing.T, w way) {
		h, file := newAppHost(t, w, dataDir), path.Join(dataDir, w.file)
		h.MustApply(t, release("1", w.declare(dataDir)))
		if w.isData {
			h.add(t, file, "ROW=1\n")
			h.migrate = func() { h.add(t, file, "MIGRATED=1\n") }
		}
		before := h.contents(t, dataDir)
		h.MustApply(t, release("2", w.declare(dataDir)))
		if _, err := os.Lstat(filepath.Join(h.RootDir, catalog, "c2/0", w.file)); (err == nil) != w.isData {
			t.Errorf("the checkpoint's copy of %s: %v; the file holds data: %t", file, err, w.isData)
		}
		h.migrate = nil
		if stays := rollBackWithData(t, h).Plan.Checkpoints[0].Stays; len(stays) > 0 {
			t.Errorf("the plan says that %q stay", stays)
		}
		if diff := applytest.Compare(before, h.contents(t, dataDir)); diff != "" {
			t.Errorf("the data is not restored:\n%s", diff)
		}
	})
}

func TestARollbackBringsNoFileOfTheFailedRelease(t *testing.T) {
	forEachWay(t, func(t *testing.T, w way) {
		h, file := newAppHost(t, w, dataDir), path.Join(dataDir, w.file)
		if w.isData {
			h.WriteFile(t, file, "B=1\nROW=1\n")
		}
		h.MustApply(t, release("1"))
		before := h.contents(t, dataDir)
		h.migrate = func() {
			h.add(t, dataDir+"/rows", "half")
			if w.isData {
				h.add(t, file, "HALF=1\n")
			}
		}
		if r, err := h.Apply(release(failingVersion, w.declare(dataDir)), "run"); err != nil || !r.Partial() {
			t.Fatalf("want a failed migration: %v", err)
		}
		h.migrate = nil
		rollBackWithData(t, h)
		if diff := applytest.Compare(before, h.contents(t, dataDir)); diff != "" {
			t.Errorf("the host differs from that before the release:\n%s", diff)
		}
	})
}

func TestAPurgeDeletesNoneOfTheApplicationsBytes(t *testing.T) {
	forEachWay(t, func(t *testing.T, w way) {
		const dir = "/var/lib/toy"
		h, file := newPackageHost(t), path.Join(dir, w.file)
		t.Cleanup(h.Remove)
		toy := applytest.WantsOf("toy").Leaves[0].Glyphs[0]
		h.MustApply(t, applytest.Once(toy))
		if w.isThere {
			h.WriteFile(t, file, firstText)
		}
		h.MustApply(t, applytest.Once(toy, w.declare(dir)))
		if w.isData {
			h.add(t, file, "ROW=1\n")
		}
		destroy := h.MustApply(t, nil)
		if w.isData && !strings.Contains(h.ReadFile(t, file), "ROW=1") {
			t.Errorf("%s has lost its row", file)
		}
		if _, err := os.Stat(h.RootDir + dir); (err == nil) != (w.isData || w.isThere) {
			t.Errorf("the package's directory after the destroy: %v\n%s", err, applytest.PlanText(t, destroy.Plan))
		}
	})
}

func TestACapturedCommandMayChangeTheBytesThatNoApplyRepairs(t *testing.T) {
	forEachWay(t, func(t *testing.T, w way) {
		h, file := newCaptureHost(t, w), path.Join(dataDir, w.file)
		edit := applytest.Command("edit", "run", []any{applytest.OwnProgram(), editWord, file}, "capture", true)
		r, err := h.Apply(applytest.Once(w.declare(dataDir), edit), "run")
		if err != nil {
			t.Fatal(err)
		}
		if failures := fmt.Sprint(applytest.Failures(r)); w.isData || w.toleratesEdits {
			applytest.Says(t, failures+h.ReadFile(t, file), editedText)
		} else {
			applytest.Says(t, failures, "it changes "+file+", which "+string(w.declare(dataDir).Key)+" manages")
		}
	})
}

// An archive's or a checkout's file has no glyph of its own, so a project notices its edits by its hash, too.
func TestAProjectNoticesAnEditOfEachFileThatNoGlyphWritesWhole(t *testing.T) {
	forEachWay(t, func(t *testing.T, w way) {
		const dir = "/srv/settings"
		h, file := newAppHost(t, w, dir), path.Join(dir, w.file)
		h.docker = &fake.Compose{Root: h.RootDir, Registry: []string{"app:1"}}
		content := "services: {web: {image: 'app:1', env_file: ['" + file + "']}}"
		if w.name == "absent" {
			content = "services: {web: {image: 'app:1', env_file: [{path: '" + file + "', required: false}]}}"
		}
		h.MustApply(t, applytest.Once(w.declare(dir), applytest.Glyph("compose", scrolls.Attrs{"name": "shop", "content": content})))
		isHashed := strings.Contains(string(h.Snapshot(t).Records["compose:shop"].After), `"undeclared":{"`+file)
		if want := w.isData || w.file != "it"; isHashed != want {
			t.Errorf("the project hashes %s: %t, want %t", file, isHashed, want)
		}
	})
}
