package reconcilers_test

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// TestLawAFailedApplySucceedsOnceItsCauseIsFixed is the law of machine.FailMendApply on drawn hosts and scrolls.
func TestLawAFailedApplySucceedsOnceItsCauseIsFixed(t *testing.T) {
	t.Run("paths", func(t *testing.T) {
		applytest.TryLaw(t, applytest.HowMuch(8, 100), func(t *rapid.T) {
			failMendApply(t, applytest.DrawHost(t), applytest.DrawScroll(t, "scroll", applytest.Everything))
		})
	})
	t.Run("packages", func(t *testing.T) {
		applytest.TryLaw(t, applytest.HowMuch(2, 50), func(t *rapid.T) {
			h := applytest.NewPkgHost(t)
			h.DrawPackages(t, true)
			failMendApply(t, h.TempHost, h.DrawPackageScroll(t, "scroll", applytest.Everything))
		})
	})
	t.Run("units", func(t *testing.T) {
		applytest.TryLaw(t, applytest.HowMuch(2, 50), func(t *rapid.T) {
			failMendApply(t, applytest.LawUnitHost(t, applytest.DrawFound(t)).TempHost, applytest.DrawUnitScroll(t))
		})
	})
	t.Run("archives and commands", func(t *testing.T) {
		applytest.TryLaw(t, applytest.HowMuch(2, 50), func(t *rapid.T) {
			failMendApply(t, applytest.ProgramsAt(applytest.NewTempHost(t)).TempHost, drawLeaf(t,
				applytest.Glyph("directory", scrolls.Attrs{"path": "/opt/site"}),
				applytest.Archive("/opt/site/app", rapid.SampledFrom(applytest.LawArchives).Draw(t, "archive"), nil),
				applytest.Command("setup", "run", "put /done yes", "undo", "take /done"),
			))
		})
	})
	t.Run("accounts", func(t *testing.T) {
		applytest.UserLaw(t, func(t *rapid.T) {
			h := applytest.NewUserHost(t)
			if err := applytest.DrawUsers(t)(h); err != nil {
				t.Fatal(err)
			}
			failMendApply(t, h.TempHost, drawLeaf(t,
				applytest.Glyph("group", scrolls.Attrs{"name": "crew"}),
				applytest.Glyph("user", scrolls.Attrs{"name": "ada", "authorized_keys": []any{applytest.LawKeyText + "desk"}}),
				applytest.Glyph("user", scrolls.Attrs{"name": "bob", "system": true, "groups": []any{"crew"}}),
				applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/uploads", "owner": "bob", "group": "crew"}),
				applytest.Glyph("directory", scrolls.Attrs{"path": "/home/ada/app", "owner": "ada"}),
			))
		})
	})
}

// drawLeaf returns a scroll with the first few of some glyphs.
func drawLeaf(t *rapid.T, glyphs ...*scrolls.Glyph) *scrolls.Scroll {
	return applytest.Once(glyphs[:rapid.IntRange(1, len(glyphs)).Draw(t, "glyphs")]...)
}

func failMendApply(t *rapid.T, h *applytest.TempHost, mended *scrolls.Scroll) {
	defer h.Remove()
	written := addFailingProgram(t, h)
	if _, _, err := h.Planned(mended, "run"); err != nil || len(mended.Glyphs()) == 0 {
		t.Skip("the scroll is empty, or the host refuses it")
	}
	broken := withFailingStep(t, mended)
	t.Log(applytest.Describe(broken))
	if _, _, err := h.Planned(broken, "run"); err != nil {
		t.Skip("the step splits glyphs that only apply together")
	}
	if report, err := h.Apply(broken, "run"); err != nil || !report.Partial() {
		t.Fatalf("want a partial run: %v", err)
	}
	if pending := h.Snapshot(t).Owed; len(pending) > 0 {
		t.Fatalf("the undo of %s is pending", pending[0].Resource)
	}
	for range 2 {
		h.MustApply(t, mended)
		h.Settled(t, mended, "run")
		h.MustApply(t, nil)
	}
	report, err := h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Back: &revisions.Back{}}, nil)
	if err != nil || report.Partial() {
		t.Fatalf("roll the destroy back: %v %+v", err, applytest.Failures(report))
	}
	h.Settled(t, mended, "run")
	kept := strings.Join(slices.Concat(h.Contents(t), h.Backups(t)), "")
	for _, text := range *written {
		if !strings.Contains(kept, text) {
			t.Fatalf("lost: %s", text)
		}
	}
}

// withFailingStep returns a copy of a scroll that runs the failing program at a drawn place.
func withFailingStep(t *rapid.T, s *scrolls.Scroll) *scrolls.Scroll {
	broken, i := *s, rapid.IntRange(0, len(s.Leaves)-1).Draw(t, "failing leaf")
	leaf, step := *s.Leaves[i], applytest.Command("fails", "run", "write-and-fail", "retry", false)
	step.Leaf = leaf.Path
	leaf.Glyphs = slices.Insert(slices.Clone(leaf.Glyphs), len(leaf.Glyphs)-rapid.IntRange(0, len(leaf.Glyphs)).Draw(t, "steps after it"), step)
	broken.Leaves = slices.Clone(s.Leaves)
	broken.Leaves[i] = &leaf
	return &broken
}

// addFailingProgram gives a host a program that writes a file into each new directory, and fails. It returns the files' texts.
func addFailingProgram(t *rapid.T, h *applytest.TempHost) *[]string {
	var written []string
	found, arrange := h.Fingerprint(t, false), h.Arrange
	write := func(dir string, entry fs.DirEntry, err error) error {
		name := strings.TrimPrefix(dir, h.RootDir)
		if _, isOld := found[name]; err != nil || isOld || name == "" || !entry.IsDir() || strings.Contains(name, ".golem-") {
			return err
		}
		text := "written to " + name + "\n"
		written = append(written, text)
		return os.WriteFile(dir+"/own", []byte(text), 0o644)
	}
	h.Arrange = func(opened *host.Host) {
		if arrange != nil {
			arrange(opened)
		}
		others := opened.Exec
		opened.Booted = true
		opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			if c.Argv[0] != "write-and-fail" && others != nil {
				return others(ctx, c)
			} else if c.Argv[0] != "write-and-fail" {
				return host.Output{}, nil // the drawn validate commands accept every file
			}
			if err := filepath.WalkDir(h.RootDir, write); err != nil {
				t.Errorf("write the program's files: %v", err)
			}
			return host.Output{}, &host.CommandError{Argv: c.Argv, Code: 1, Err: host.ErrText("exit status 1")}
		}
	}
	return &written
}
