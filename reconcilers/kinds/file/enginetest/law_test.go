package enginetest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/port"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// TestLawDestroyRestoresEveryPathExactly: whatever scrolls were applied, destroy gives the host back as it
// was found, to the last byte, mode, owner, attribute, name and time.
func TestLawDestroyRestoresEveryPathExactly(t *testing.T) {
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ replacesAFile, editsAFile, makesAParent bool }) {
		h := applytest.DrawHost(t)
		defer h.Remove()
		found := h.Fingerprint(t, true)
		for range rapid.IntRange(1, 4).Draw(t, "scrolls") {
			s := applytest.DrawScroll(t, "law", applytest.Everything)
			if !h.RunChecked(t, s, "law") {
				h.Settled(t, s, "law")
				now := h.Fingerprint(t, true)
				met.replacesAFile, met.editsAFile = len(changedBy(s, isWholeFile, found, now)) > 0, len(changedBy(s, isEdit, found, now)) > 0
				met.makesAParent = now["/new"] != "" && !declares(s, "/new")
			}
		}
		h.RunChecked(t, nil, "law")
		if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
			t.Fatalf("destroy did not give the host back:\n%s", diff)
		}
		h.CheckJournal(t)
	})
}

// TestLawPathsDependOnlyOnTheLastScroll: the host after S1 … Sn is the host after Sn alone.
func TestLawPathsDependOnlyOnTheLastScroll(t *testing.T) {
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ dropsAReplacedFile bool }) {
		long, short := applytest.TwinsOf(t, applytest.DrawTree(t))
		defer long.Remove()
		defer short.Remove()
		var replaced []string
		for range rapid.IntRange(1, 3).Draw(t, "scrolls before") {
			if s := applytest.DrawScroll(t, "law", applytest.Everything); !long.RunChecked(t, s, "law") {
				replaced = changedBy(s, isWholeFile, short.Fingerprint(t, false), long.Fingerprint(t, false))
			}
		}
		last := applytest.DrawScroll(t, "law", applytest.Everything)
		for _, g := range last.Glyphs() {
			delete(g.Attrs, "overwrite") // it asks for the content that the way there has left
		}
		if long.RunChecked(t, last, "law") || short.RunChecked(t, last, "law") {
			return // refused on one of the two: what the order of leaves does not allow
		}
		met.dropsAReplacedFile = slices.ContainsFunc(replaced, func(file string) bool { return !declares(last, file) })
		if diff := applytest.Compare(short.Fingerprint(t, false), long.Fingerprint(t, false)); diff != "" {
			t.Fatalf("the way there shows:\n%s", diff)
		}
	})
}

// TestLawTwoScrollsOnTheSameFilesCanBeDestroyedInAnyOrder: two scrolls on one host, on the same files, applied and
// destroyed in any order: each settles, and in the end the host is as it was.
func TestLawTwoScrollsOnTheSameFilesCanBeDestroyedInAnyOrder(t *testing.T) {
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ bothEditAFile bool }) {
		h := applytest.DrawHost(t)
		defer h.Remove()
		found := h.Fingerprint(t, true)
		names, isApplied := []string{"even", "odd"}, [2]bool{}
		const shared = "/etc/of-both" // each scroll has a line with its name there
		run := func(who int, s *scrolls.Scroll) (refused bool) {
			if refused = h.RunChecked(t, s, names[who]); !refused {
				isApplied[who] = s != nil
			}
			text, _ := os.ReadFile(h.RootDir + shared) // a missing file has no lines
			for i, name := range names {
				if strings.Contains(string(text), name) != isApplied[i] {
					t.Fatalf("%s has %q, and %s is applied: %t", shared, text, name, isApplied[i])
				}
			}
			met.bothEditAFile = met.bothEditAFile || (isApplied[0] && isApplied[1])
			return refused
		}
		for range rapid.IntRange(2, 6).Draw(t, "runs") {
			who := rapid.IntRange(0, 1).Draw(t, "lineage")
			s := applytest.WithLeaf(applytest.DrawScroll(t, names[who], func(i int) bool { return i%2 == who }), applytest.LineGlyph(shared, names[who]))
			if rapid.IntRange(0, 3).Draw(t, "destroy") == 0 {
				s = nil
			}
			if !run(who, s) && s != nil {
				h.Settled(t, s, names[who])
			}
		}
		for _, who := range rapid.Permutation([]int{0, 1}).Draw(t, "last") {
			run(who, nil)
		}
		if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
			t.Fatalf("destroying both did not give the host back:\n%s", diff)
		}
		h.CheckJournal(t)
	})
}

// TestLawManualChangesBetweenRunsAreNeverLost: a stranger edits between runs. Nothing of his is ever lost:
// what he wrote is on the host, or golem kept it.
func TestLawManualChangesBetweenRunsAreNeverLost(t *testing.T) {
	applytest.TryLawIn(t, 4, func(t *rapid.T, met *struct{ inAWholeFile, inAnEditedFile bool }) {
		h := applytest.DrawHost(t)
		defer h.Remove()
		var tokens []string
		inWhole, inEdited := map[string]bool{}, map[string]bool{} // by token
		for i := range rapid.IntRange(1, 4).Draw(t, "rounds") {
			s := applytest.DrawScroll(t, "law", applytest.Everything)
			var whole, edited []string
			if !h.RunChecked(t, s, "law") {
				whole, edited = pathsOf(s, isWholeFile), pathsOf(s, isEdit)
			}
			for j := range rapid.IntRange(1, 3).Draw(t, "edits") {
				token := fmt.Sprintf("stranger-%d-%d", i, j)
				file := rapid.SampledFrom(slices.Concat(whole, edited, applytest.LawFiles)).Filter(isPlainText).Draw(t, "his path")
				if !actAsStranger(h, t, file, token, &tokens) {
					continue
				}
				tokens = append(tokens, token)
				if text, err := os.ReadFile(h.RootDir + file); err == nil && strings.Contains(string(text), token) {
					inWhole[token], inEdited[token] = slices.Contains(whole, file), slices.Contains(edited, file) && !slices.Contains(whole, file)
				}
			}
		}
		h.RunChecked(t, applytest.DrawScroll(t, "law", applytest.Everything), "law")
		h.RunChecked(t, nil, "law")
		have := strings.Join(append(h.Contents(t), h.Backups(t)...), "\x00")
		for _, token := range tokens {
			if !strings.Contains(have, token) {
				t.Fatalf("%s is neither on the host nor kept", token)
			}
			met.inAWholeFile, met.inAnEditedFile = met.inAWholeFile || inWhole[token], met.inAnEditedFile || inEdited[token]
		}
		h.CheckJournal(t)
	})
}

// actAsStranger makes one edit with a token in it. It says whether the token is now on the
// host; tokens that the stranger himself destroys are taken off the list.
func actAsStranger(h *applytest.TempHost, t *rapid.T, file, token string, tokens *[]string) bool {
	at := h.RootDir + file
	st, err := os.Lstat(at)
	there := err == nil
	switch what := rapid.SampledFrom([]string{"append", "prepend", "write", "remove", "chmod", "new"}).Draw(t, "his edit"); {
	case what == "new":
		beside := filepath.Dir(at) + "/his-" + token
		return os.WriteFile(beside, []byte(token), 0o644) == nil
	case !there || !st.Mode().IsRegular():
		return false
	case what == "chmod":
		_ = os.Chmod(at, 0o640)
		return false
	case what == "remove":
		h.Lose(at, tokens)
		_ = os.Remove(at)
		return false
	default:
		old, err := os.ReadFile(at)
		if err != nil {
			return false
		}
		text := map[string]string{
			"append": string(old) + token + "\n", "prepend": token + "\n" + string(old), "write": token,
		}[what]
		if what == "write" {
			h.Lose(at, tokens)
		}
		return os.WriteFile(at, []byte(text), 0o644) == nil
	}
}

// isPlainText reports whether a drawn file may get any line, unlike one in JSON or YAML.
func isPlainText(file string) bool { return slices.Contains(applytest.LawFiles, file) }

func isWholeFile(g *scrolls.Glyph) bool {
	return g.Kind == "file" && g.Attrs["content"] != nil && g.Attrs["overwrite"] == nil
}

func isEdit(g *scrolls.Glyph) bool {
	return g.Kind == "line" || g.Kind == "region" || g.Kind == "entry"
}

// pathsOf lists the paths of some of a scroll's glyphs.
func pathsOf(s *scrolls.Scroll, of func(*scrolls.Glyph) bool) (paths []string) {
	for _, g := range s.Glyphs() {
		if of(g) {
			paths = append(paths, port.Str(g.Attrs, "path"))
		}
	}
	return paths
}

func declares(s *scrolls.Scroll, path string) bool {
	return slices.ContainsFunc(s.Glyphs(), func(g *scrolls.Glyph) bool { return g.Attrs["path"] == path })
}

// changedBy lists those of pathsOf that were regular files in one fingerprint, and differ in another.
func changedBy(s *scrolls.Scroll, of func(*scrolls.Glyph) bool, was, now map[string]string) []string {
	return slices.DeleteFunc(pathsOf(s, of), func(file string) bool { return !strings.Contains(was[file], " bytes ") || was[file] == now[file] })
}
