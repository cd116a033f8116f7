package enginetest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/suite/applytest"
)

// TestLawDestroyRestoresEveryPathExactly: whatever scrolls were applied, destroy gives the host back as it
// was found, to the last byte, mode, owner, attribute, name and time.
func TestLawDestroyRestoresEveryPathExactly(t *testing.T) {
	applytest.TryLaw(t, 4, func(t *rapid.T) {
		h := applytest.DrawHost(t)
		defer h.Remove()
		found := h.Fingerprint(t, true)
		for range rapid.IntRange(1, 4).Draw(t, "scrolls") {
			s := applytest.DrawScroll(t, "law", applytest.Everything)
			if !h.RunChecked(t, s, "law") {
				h.Settled(t, s, "law")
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
	applytest.TryLaw(t, 4, func(t *rapid.T) {
		long, short := applytest.TwinsOf(t, applytest.DrawTree(t))
		defer long.Remove()
		defer short.Remove()
		for range rapid.IntRange(1, 3).Draw(t, "scrolls before") {
			long.RunChecked(t, applytest.DrawScroll(t, "law", applytest.Everything), "law")
		}
		last := applytest.DrawScroll(t, "law", applytest.Everything)
		for _, g := range last.Glyphs() {
			delete(g.Attrs, "overwrite") // it asks for the content that the way there has left
		}
		if long.RunChecked(t, last, "law") || short.RunChecked(t, last, "law") {
			return // refused on one of the two: what the order of leaves does not allow
		}
		if diff := applytest.Compare(short.Fingerprint(t, false), long.Fingerprint(t, false)); diff != "" {
			t.Fatalf("the way there shows:\n%s", diff)
		}
	})
}

// TestLawTwoScrollsOnTheSameFilesCanBeDestroyedInAnyOrder: two scrolls on one host, on the same files, applied and
// destroyed in any order: each settles, and in the end the host is as it was.
func TestLawTwoScrollsOnTheSameFilesCanBeDestroyedInAnyOrder(t *testing.T) {
	applytest.TryLaw(t, 4, func(t *rapid.T) {
		h := applytest.DrawHost(t)
		defer h.Remove()
		found := h.Fingerprint(t, true)
		names := []string{"even", "odd"}
		for range rapid.IntRange(2, 6).Draw(t, "runs") {
			who := rapid.IntRange(0, 1).Draw(t, "lineage")
			s := applytest.DrawScroll(t, names[who], func(i int) bool { return i%2 == who })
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

// TestLawManualChangesBetweenRunsAreNeverLost: a stranger edits between runs. Nothing of his is ever lost:
// what he wrote is on the host, or golem kept it.
func TestLawManualChangesBetweenRunsAreNeverLost(t *testing.T) {
	applytest.TryLaw(t, 4, func(t *rapid.T) {
		h := applytest.DrawHost(t)
		defer h.Remove()
		var tokens []string
		for i := range rapid.IntRange(1, 4).Draw(t, "rounds") {
			h.RunChecked(t, applytest.DrawScroll(t, "law", applytest.Everything), "law")
			for j := range rapid.IntRange(0, 3).Draw(t, "edits") {
				token := fmt.Sprintf("stranger-%d-%d", i, j)
				if actAsStranger(h, t, token, &tokens) {
					tokens = append(tokens, token)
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
		}
		h.CheckJournal(t)
	})
}

// actAsStranger makes one edit with a token in it. It says whether the token is now on the
// host; tokens that the stranger himself destroys are taken off the list.
func actAsStranger(h *applytest.TempHost, t *rapid.T, token string, tokens *[]string) bool {
	at := h.RootDir + rapid.SampledFrom(applytest.LawFiles).Draw(t, "his path")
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
