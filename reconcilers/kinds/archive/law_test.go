package archive_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// The paths that these archives, and glyphs around them, meet on.
var (
	archiveHomes  = []string{"/srv/app", "/new/app", "/srv"}
	archiveFound  = []string{"/srv/app/bin/run", "/srv/app/conf", "/srv/app/lib/a", "/srv/app/lib/deep", "/srv/app/cur", "/srv/app/own", "/srv/conf"}
	archiveBeside = []string{"/srv/app/lib/extra", "/srv/app/conf", "/new/app/bin/run", "/srv/app/own", "/srv/app/more/deep/other", "/srv/app/lib/a"}
)

// drawUnpacked draws one archive, or what stands beside one.
func drawUnpacked(t *rapid.T, mine func(i int) bool) *scrolls.Glyph {
	switch rapid.SampledFrom([]string{"archive", "archive", "archive", "file", "directory", "line", "link"}).Draw(t, "kind") {
	case "archive":
		more := scrolls.Attrs{}
		if rapid.IntRange(0, 2).Draw(t, "exclude") == 0 {
			more["exclude"] = rapid.SampledFrom([]any{[]any{"conf"}, []any{"lib", "hard"}, []any{"**/a", "cur"}}).Draw(t, "patterns")
		}
		if os.Geteuid() == 0 && rapid.IntRange(0, 4).Draw(t, "owner") == 0 {
			more["owner"] = rapid.SampledFrom([]string{"1000", "33"}).Draw(t, "set owner")
		}
		at := rapid.IntRange(0, len(applytest.LawArchives)-1).Filter(mine).Draw(t, "archive")
		return applytest.Archive(rapid.SampledFrom(archiveHomes).Draw(t, "home"), applytest.LawArchives[at], more)
	case "directory":
		attrs := scrolls.Attrs{"path": rapid.SampledFrom([]string{"/srv/app", "/srv/app/lib", "/new", "/srv/app/empty"}).Filter(func(p string) bool { return mine(len(p)) }).Draw(t, "dir")}
		if rapid.Bool().Draw(t, "mode") {
			attrs["mode"] = rapid.SampledFrom([]string{"0711", "0700"}).Draw(t, "set mode")
		}
		return applytest.Glyph("directory", attrs)
	case "line":
		return applytest.Glyph("line", scrolls.Attrs{"path": "/srv/app/own", "line": applytest.LawLines[rapid.IntRange(0, len(applytest.LawLines)-1).Filter(mine).Draw(t, "line")]})
	case "link":
		at := rapid.IntRange(0, 1).Filter(mine).Draw(t, "link")
		return applytest.Glyph("link", scrolls.Attrs{"path": []string{"/srv/app/other", "/new/app/cur"}[at], "target": "own"})
	}
	at := rapid.IntRange(0, len(archiveBeside)-1).Filter(mine).Draw(t, "beside")
	return applytest.Glyph("file", scrolls.Attrs{"path": archiveBeside[at], "content": rapid.SampledFrom([]string{"v1\n", "a\n", "conf-1\n"}).Draw(t, "content")})
}

func drawArchives(t *rapid.T, name string, mine func(i int) bool) *scrolls.Scroll {
	s := &scrolls.Scroll{Name: name, Policies: map[string]scrolls.Policy{}, Dir: "/law"}
	seen, at := map[scrolls.Key]bool{}, map[string]bool{}
	order := rapid.Permutation([]string{"a", "b", "c"}).Draw(t, "leaf order")
	for i := range rapid.IntRange(1, 3).Draw(t, "leaves") {
		leaf := &scrolls.Leaf{Path: order[i], Policy: scrolls.BuiltinPolicy}
		for range rapid.IntRange(0, 3).Draw(t, "glyphs") {
			g := drawUnpacked(t, mine)
			p, _ := g.Attrs["path"].(string)
			if base := g.Kind != "line" && g.Kind != "archive"; seen[g.Key] || base && at[p] {
				continue
			} else if base {
				at[p] = true
			}
			seen[g.Key] = true
			g.Leaf = leaf.Path
			leaf.Glyphs = append(leaf.Glyphs, g)
		}
		s.Leaves = append(s.Leaves, leaf)
	}
	return s
}

// drawArchiveTree draws what is on a host before the archives.
func drawArchiveTree(t *rapid.T) *applytest.TreePlan {
	p := &applytest.TreePlan{}
	for _, dir := range []string{"/srv", "/srv/app", "/srv/app/lib", "/srv/app/bin"} {
		if dir != "/srv" && rapid.Bool().Draw(t, "no "+dir) {
			continue
		}
		mode := rapid.SampledFrom([]os.FileMode{0o755, 0o700, 0o750}).Draw(t, "mode "+dir)
		p.Steps = append(p.Steps, func(root string) error {
			return errors.Join(os.MkdirAll(root+dir, 0o755), os.Chmod(root+dir, mode))
		})
	}
	for _, file := range archiveFound {
		applytest.DrawNode(t, p, file)
	}
	return p
}

// TestLawArchivesAreUndoneExactly: whatever archives were unpacked over each other and over
// what was there, destroy gives the host back.
func TestLawArchivesAreUndoneExactly(t *testing.T) {
	refused, all := 0, 0
	applytest.TryLaw(t, 4, func(t *rapid.T) {
		h := applytest.NewTempHost(t)
		defer h.Remove()
		if err := drawArchiveTree(t).Build(h.RootDir); err != nil {
			t.Fatal(err)
		}
		found := h.Fingerprint(t, true)
		for range rapid.IntRange(1, 4).Draw(t, "scrolls") {
			s := drawArchives(t, "law", applytest.Everything)
			all++
			if h.RunChecked(t, s, "law") {
				refused++
				continue
			}
			h.Settled(t, s, "law")
		}
		h.RunChecked(t, nil, "law")
		if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
			t.Fatalf("destroy did not give the host back:\n%s", diff)
		}
		h.NoTemps(t)
		h.CheckJournal(t)
	})
	if refused*3 > all*2 {
		t.Errorf("%d of %d scrolls were refused: the law says little", refused, all)
	}
}

// TestLawUnpackedFilesAreTheSameWhateverScrollsWereAppliedBefore: the host after S1 … Sn is the host after Sn alone.
func TestLawUnpackedFilesAreTheSameWhateverScrollsWereAppliedBefore(t *testing.T) {
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ dropsAnArchive bool }) {
		long, short := applytest.TwinsOf(t, drawArchiveTree(t))
		defer long.Remove()
		defer short.Remove()
		var applied []*scrolls.Glyph
		for range rapid.IntRange(1, 3).Draw(t, "scrolls before") {
			if s := drawArchives(t, "law", applytest.Everything); !long.RunChecked(t, s, "law") {
				applied = s.Glyphs()
			}
		}
		last := drawArchives(t, "law", applytest.Everything)
		if long.RunChecked(t, last, "law") || short.RunChecked(t, last, "law") {
			return // refused on one of the two: what the order of leaves does not allow
		}
		met.dropsAnArchive = slices.ContainsFunc(applied, func(old *scrolls.Glyph) bool {
			return old.Kind == "archive" && !slices.ContainsFunc(last.Glyphs(), func(g *scrolls.Glyph) bool { return g.Attrs["path"] == old.Attrs["path"] })
		})
		if diff := applytest.Compare(short.Fingerprint(t, false), long.Fingerprint(t, false)); diff != "" {
			t.Fatalf("the way there shows:\n%s", diff)
		}
	})
}

// TestLawArchivesOfTwoScrollsShareDirectories: two scrolls on one host, in the same directories.
func TestLawArchivesOfTwoScrollsShareDirectories(t *testing.T) {
	applytest.TryLaw(t, 4, func(t *rapid.T) {
		h := applytest.NewTempHost(t)
		defer h.Remove()
		if err := drawArchiveTree(t).Build(h.RootDir); err != nil {
			t.Fatal(err)
		}
		found := h.Fingerprint(t, true)
		names := []string{"even", "odd"}
		for range rapid.IntRange(2, 5).Draw(t, "runs") {
			who := rapid.IntRange(0, 1).Draw(t, "lineage")
			s := drawArchives(t, names[who], func(i int) bool { return i%2 == who })
			if rapid.IntRange(0, 3).Draw(t, "destroy") == 0 {
				s = nil
			}
			if !h.RunChecked(t, s, names[who]) && s != nil {
				h.Settled(t, s, names[who])
			}
		}
		for _, who := range rapid.Permutation([]int{0, 1}).Draw(t, "last") {
			h.RunChecked(t, nil, names[who])
		}
		if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
			t.Fatalf("destroying both did not give the host back:\n%s", diff)
		}
		h.CheckJournal(t)
	})
}

// TestLawArchivesNeverLoseManualEdits: what somebody wrote over an archive's files is on the
// host in the end, or kept.
func TestLawArchivesNeverLoseManualEdits(t *testing.T) {
	applytest.TryLaw(t, 4, func(t *rapid.T) {
		h := applytest.NewTempHost(t)
		defer h.Remove()
		if err := drawArchiveTree(t).Build(h.RootDir); err != nil {
			t.Fatal(err)
		}
		var tokens []string
		for i := range rapid.IntRange(1, 3).Draw(t, "rounds") {
			h.RunChecked(t, drawArchives(t, "law", applytest.Everything), "law")
			for j := range rapid.IntRange(0, 3).Draw(t, "edits") {
				token := fmt.Sprintf("stranger-%d-%d", i, j)
				at := h.RootDir + rapid.SampledFrom(append(archiveFound, archiveBeside...)).Draw(t, "his path")
				st, err := os.Lstat(at)
				if err != nil || !st.Mode().IsRegular() {
					continue
				}
				h.Lose(at, &tokens)
				if rapid.IntRange(0, 3).Draw(t, "removes") == 0 {
					_ = os.Remove(at)
				} else if os.WriteFile(at, []byte(token), 0o644) == nil {
					tokens = append(tokens, token)
				}
			}
		}
		h.RunChecked(t, drawArchives(t, "law", applytest.Everything), "law")
		h.RunChecked(t, nil, "law")
		have := strings.Join(append(h.Contents(t), h.Backups(t)...), "\x00")
		for _, token := range tokens {
			if !strings.Contains(have, token) {
				t.Fatalf("%s is neither on the host nor kept", token)
			}
		}
		h.CheckJournal(t)
	})
}
