package backup

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/undo/changeset"
)

// A drawnItem has paths and exclusions below /srv. The law decides by its own simple rules which files belong to one.
type drawnItem struct {
	paths    []string
	excluded []string // a path, or a name at any depth
}

var (
	drawnDirs       = []string{"/srv/a", "/srv/b", "/srv/a/x", "/srv/a/y", "/srv/a/x/y", "/srv/b/x"}
	drawnExclusions = []string{"/srv/a/x", "/srv/a/y", "/srv/a/x/y", "/srv/a/f", "x", "y", "g"}
)

func drawItem(t *rapid.T) drawnItem {
	return drawnItem{
		paths:    rapid.SliceOfNDistinct(rapid.SampledFrom(drawnDirs), 1, 2, rapid.ID).Draw(t, "paths"),
		excluded: rapid.SliceOfNDistinct(rapid.SampledFrom(drawnExclusions), 0, 2, rapid.ID).Draw(t, "exclude"),
	}
}

func (it drawnItem) lines() (lines []string) {
	for _, dir := range it.paths {
		lines = append(lines, "path ROOT"+dir)
	}
	for _, pattern := range it.excluded {
		lines = append(lines, "exclude "+strings.Replace(pattern, "/srv", "ROOT/srv", 1))
	}
	return lines
}

// has reports whether a file lies in one of the item's paths, and no exclusion of the innermost such path applies.
func (it drawnItem) has(file string) bool {
	top := ""
	for _, dir := range it.paths {
		if changeset.Within(file, dir) {
			top = max(top, dir)
		}
	}
	below := strings.Split(strings.TrimPrefix(file, top), "/")
	return top != "" && !slices.ContainsFunc(it.excluded, func(pattern string) bool {
		return changeset.Within(file, pattern) || slices.Contains(below, pattern)
	})
}

// shuffle creates, changes and deletes the files f and g of each directory, and changes the directories' modes.
func shuffle(t *rapid.T, r *rig, word string) {
	for _, dir := range drawnDirs {
		r.must(os.MkdirAll(r.root+dir, 0o755))
		r.must(os.Chmod(r.root+dir, rapid.SampledFrom([]fs.FileMode{0o755, 0o700}).Draw(t, "mode")))
		for _, file := range []string{dir + "/f", dir + "/g"} {
			switch rapid.IntRange(0, 2).Draw(t, file) {
			case 0:
				r.write(file, word)
			case 1:
				r.must(os.RemoveAll(r.root + file))
			}
		}
	}
}

func TestLawARestoreChangesOnlyItsItemsPathsLessTheirExclusions(t *testing.T) {
	t.Cleanup(steady.Cases(150, 3000))
	rapid.Check(t, func(t *rapid.T) {
		r, restored, other := newRig(t), drawItem(t), drawItem(t)
		r.declare("restored", restored.lines()...)
		r.declare("other", other.lines()...)
		shuffle(t, r, "saved")
		r.run("run")
		inSnapshot := r.restic.whole()[0].nodes
		shuffle(t, r, "live")
		before := r.tree("/srv")
		r.run("restore", "latest", "restored")

		after := r.tree("/srv")
		maps.DeleteFunc(after, func(file, _ string) bool { return strings.Contains(file, asideInfix) })
		for _, dir := range drawnDirs {
			for _, file := range []string{dir, dir + "/f", dir + "/g"} {
				name := strings.TrimPrefix(file, "/srv")
				want := before[name]
				if n, wasSaved := inSnapshot[r.root+file]; restored.has(file) && wasSaved {
					want = fmt.Sprint(n.mode, " ", n.content)
				} else if restored.has(file) && file == dir {
					continue // the other item has kept it from the snapshot; it stays only if it has excluded files
				} else if restored.has(file) {
					want = ""
				}
				if after[name] != want {
					t.Errorf("%s was %q, and is %q; want %q", file, before[name], after[name], want)
				}
			}
		}
		for name := range after {
			if name != "" && !slices.Contains(drawnDirs, "/srv"+name) && !slices.Contains([]string{"f", "g"}, path.Base(name)) {
				t.Errorf("/srv%s is new", name)
			}
		}
	})
}

func TestLawAnOldResticsBackupIsWholeOnlyWithAllFiles(t *testing.T) {
	t.Cleanup(steady.Cases(60, 1000))
	rapid.Check(t, func(t *rapid.T) {
		r := newRig(t)
		r.declare("one", drawItem(t).lines()...)
		r.declare("other", drawItem(t).lines()...)
		shuffle(t, r, "saved")
		r.run("run")
		complete := r.restic.whole()[0].nodes

		r.restic.isOld = true
		said, err := r.try("run")
		newest := r.restic.snapshots[len(r.restic.snapshots)-1]
		var missing []string
		for file := range complete {
			if _, isSaved := newest.nodes[file]; !isSaved && strings.HasPrefix(file, r.root+"/srv") {
				missing = append(missing, file)
			}
		}
		if hasAll := len(missing) == 0; newest.IsWhole != hasAll || (err == nil) != hasAll {
			t.Errorf("the snapshot lacks %q, and is whole: %t; %v\n%s", missing, newest.IsWhole, err, said)
		}
	})
}

func TestAnOldResticSavesAnItemWhosePathAnotherItemExcludes(t *testing.T) {
	r := newRig(t)
	r.restic.isOld = true
	r.declare("all", "path ROOT/srv/all", "exclude ROOT/srv/all/mail")
	r.declare("mail", "path ROOT/srv/all/mail")
	r.write("/srv/all/mail/letter", "saved")
	r.run("run")
	r.write("/srv/all/mail/letter", "lost")
	r.run("restore", "latest", "mail")
	r.holds("/srv/all/mail/letter", "saved")
}
