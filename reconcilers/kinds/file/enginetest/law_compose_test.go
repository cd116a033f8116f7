package enginetest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// eachCraft tries a law on every format.
func eachCraft[S any](t *testing.T, law func(t *rapid.T, c *craft, met *S)) {
	for name, c := range crafts {
		t.Run(name, func(t *testing.T) {
			applytest.TryLawIn(t, 2, func(t *rapid.T, met *S) { law(t, c, met) })
		})
	}
}

// putText gives the file its bytes; there is none where there is no text.
func putText(h *applytest.TempHost, t *rapid.T, text string, there bool) {
	at := h.RootDir + craftPath
	if err := os.MkdirAll(filepath.Dir(at), 0o755); err != nil {
		t.Fatal(err)
	}
	if !there {
		_ = os.Remove(at)
		return
	}
	if err := os.WriteFile(at, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// craftText is what the file holds.
func craftText(h *applytest.TempHost, t *rapid.T) (string, bool) {
	data, err := os.ReadFile(h.RootDir + craftPath)
	if os.IsNotExist(err) {
		return "", false
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(data), true
}

// TestLawAFileWithManyEditsDependsOnlyOnTheLastScroll: ten entries, three lines and a region on one file, over three leaves,
// changed and undeclared in any order: the file is what the last scroll alone makes of it,
// and after the last one what it was.
func TestLawAFileWithManyEditsDependsOnlyOnTheLastScroll(t *testing.T) {
	eachCraft(t, func(t *rapid.T, c *craft, met *struct{ reorders bool }) {
		long, short := applytest.NewTempHost(t), applytest.NewTempHost(t)
		defer long.Remove()
		defer short.Remove()
		text, there := c.drawText(t)
		putText(long, t, text, there)
		putText(short, t, text, there)
		t.Logf("-- found --\n%s", text)
		refused := false
		base := ""
		list := c.drawDeclared(t)
		for range rapid.IntRange(1, 4).Draw(t, "scrolls") {
			list = c.drawNext(t, list)
			base = ""
			if rapid.IntRange(0, 5).Draw(t, "base") == 0 {
				base = rapid.SampledFrom(c.texts).Draw(t, "whole file")
			}
			if refused = long.RunChecked(t, c.scroll(list, base), "law"); !refused {
				now, _ := craftText(long, t)
				t.Logf("-- now --\n%s", now)
			}
		}
		reorders := !refused && len(list) > 3 && rapid.Bool().Draw(t, "the last scroll reverses the order")
		if reorders {
			slices.Reverse(list)
			for i := range list {
				list[i].leaf = 2 - list[i].leaf
			}
			refused = long.RunChecked(t, c.scroll(list, base), "law")
		}
		if !refused && !short.RunChecked(t, c.scroll(list, base), "law") {
			met.reorders = reorders
			want, _ := craftText(short, t)
			if have, _ := craftText(long, t); have != want {
				t.Fatalf("the way there shows:\n%s\n-- the last scroll alone --\n%s", have, want)
			}
			long.Settled(t, c.scroll(list, base), "law")
		}
		long.RunChecked(t, nil, "law")
		if have, is := craftText(long, t); have != text || is != there {
			t.Fatalf("destroy did not give the file back: %v\n%s", is, have)
		}
		long.CheckJournal(t)
	})
}

// drawNext draws the next scroll: the one before with a few changes, or another.
func (c *craft) drawNext(t *rapid.T, list []declared) []declared {
	list = slices.Clone(list)
	switch rapid.IntRange(0, 3).Draw(t, "next") {
	case 0:
		return c.drawDeclared(t)
	case 1:
		for i := range list {
			if rapid.IntRange(0, 3).Draw(t, "change") == 0 {
				list[i].version = rapid.IntRange(1, 3).Draw(t, "version")
			}
		}
	case 2:
		list = slices.DeleteFunc(list, func(declared) bool { return rapid.IntRange(0, 2).Draw(t, "drop") == 0 })
	default:
		if len(list) > 0 {
			i := rapid.IntRange(0, len(list)-1).Draw(t, "which")
			list[i].leaf = rapid.IntRange(0, 2).Draw(t, "leaf")
		}
	}
	return list
}

// TestLawUndoingAllEditsLeavesOnlyTheManualChanges: a human edits the same file between the runs. What golem makes of
// it holds; a changed value changes nothing but itself; and after the last run the file is
// what the human alone would have made of it.
func TestLawUndoingAllEditsLeavesOnlyTheManualChanges(t *testing.T) {
	eachCraft(t, func(t *rapid.T, c *craft, met *struct{ editedByBoth bool }) {
		h := applytest.NewTempHost(t)
		defer h.Remove()
		alone, there := c.drawText(t)
		putText(h, t, alone, there)
		t.Logf("-- found --\n%s", alone)
		found, list := alone, c.drawDeclared(t)
		var tokens []string
		edited := false
		for n := range rapid.IntRange(1, 4).Draw(t, "rounds") {
			list = c.drawNext(t, list)
			if h.RunChecked(t, c.scroll(list, ""), "law") {
				return
			}
			now, is := craftText(h, t)
			t.Logf("-- now --\n%s", now)
			if is && there {
				for j := range rapid.IntRange(0, 3).Draw(t, "edits") {
					now, alone = c.human(t, 10*n+j+1, found, now, alone)
					edited = edited || alone != found
				}
				if rapid.IntRange(0, 2).Draw(t, "meddle") == 0 {
					var wrote string
					if now, wrote = c.meddle(t, n, now, list); wrote != "" {
						tokens = append(tokens, wrote)
					}
				}
				putText(h, t, now, true)
			}
			var restored *string
			if edited && alone == found {
				restored = &found
			}
			if rapid.Bool().Draw(t, "bump") && c.bodied(alone) && c.bump(t, h, list, restored) {
				return
			}
		}
		if h.RunChecked(t, nil, "law") {
			return
		}
		if have, is := craftText(h, t); have != alone || is != there {
			t.Fatalf("the file is not what the human alone would have made of it: %v\n%s\n-- but --\n%s\n%q %q", is, have, alone, have, alone)
		}
		met.editedByBoth = alone != found && len(list) > 0
		kept := strings.Join(h.Backups(t), "\x00")
		for _, word := range tokens {
			if !strings.Contains(kept, word) {
				t.Fatalf("%s is neither on the host nor kept", word)
			}
		}
		h.CheckJournal(t)
	})
}

// bodied says whether a text has whole lines, and more in them than comments. In YAML the key that golem removes does not count:
// as the only one it leaves an empty mapping, which the next write puts there.
func (c *craft) bodied(text string) bool {
	return strings.HasSuffix(text, "\n") && slices.ContainsFunc(textLines(text), func(line string) bool {
		said := strings.TrimSpace(line)
		return said != "" && !strings.HasPrefix(said, c.comment) && !strings.HasPrefix(said, "---") && (c.format != "yaml" || !strings.HasPrefix(line, "old:"))
	})
}

// bump changes the value of one entry or the region: nothing else in the file may change. restored is the original text if the
// human has taken all his edits back, else nil. The file may then become what a first run makes of that text.
func (c *craft) bump(t *rapid.T, h *applytest.TempHost, list []declared, restored *string) (refused bool) {
	if len(list) == 0 {
		return false
	}
	if h.RunChecked(t, c.scroll(list, ""), "law") {
		return true
	}
	i := rapid.IntRange(0, len(list)-1).Draw(t, "bumped")
	if c.glyph(list[i]).Attrs["member"] != nil {
		return false // another member is another key
	}
	was := stamp(list[i].i, list[i].version)
	list[i].version = 4 + rapid.IntRange(0, 1).Draw(t, "bump to")
	before, _ := craftText(h, t)
	if h.RunChecked(t, c.scroll(list, ""), "law") {
		return true
	}
	want := strings.ReplaceAll(before, was, stamp(list[i].i, list[i].version))
	// How it is spaced follows its neighbours, which others may have changed.
	spaces, blanks := strings.NewReplacer(" ", "", "\t", "", "export", "", "\r", ""), strings.NewReplacer("\n\n\n", "\n", "\n\n", "\n")
	plain := func(text string) string { return blanks.Replace(spaces.Replace(text)) }
	if have, _ := craftText(h, t); plain(have) != plain(want) && (restored == nil || have != c.firstRun(t, *restored, list)) {
		t.Fatalf("a changed value of %s changed more:\n%s\n-- not --\n%s", was, have, want)
	}
	return false
}

// firstRun returns what a scroll makes of a text on a fresh host.
func (c *craft) firstRun(t *rapid.T, text string, list []declared) string {
	h := applytest.NewTempHost(t)
	defer h.Remove()
	putText(h, t, text, true)
	h.RunChecked(t, c.scroll(list, ""), "law")
	made, _ := craftText(h, t)
	return made
}

// TestEditsKeepTheirPositionsOnlyWhileManualChangesAffectThem: without it, the next write lays them out as a first run would.
func TestEditsKeepTheirPositionsOnlyWhileManualChangesAffectThem(t *testing.T) {
	c, h := crafts["keyword"], applytest.HostWith(t, map[string]string{craftPath: "Port 22\n"})
	scroll := func(version int, keys ...int) *scrolls.Scroll {
		var list []declared
		for _, i := range keys {
			list = append(list, declared{i: i, version: version})
		}
		return c.scroll(list, "")
	}
	h.MustApply(t, scroll(1, 0, 1))
	h.WriteFile(t, craftPath, h.ReadFile(t, craftPath)+"X11Forwarding no\n")
	h.MustApply(t, scroll(2, 1, 0))
	h.Content(t, craftPath, "Port 22\nPermitRootLogin golem-0-v2\nBanner golem-1-v2\nX11Forwarding no\n")
	h.WriteFile(t, craftPath, strings.TrimSuffix(h.ReadFile(t, craftPath), "X11Forwarding no\n"))
	h.MustApply(t, scroll(3, 1, 0))
	h.Content(t, craftPath, "Port 22\nBanner golem-1-v3\nPermitRootLogin golem-0-v3\n")
}

// TestRemovingTheLastKeyOfAManuallyEditedYAMLFileLeavesAnEmptyMapping: the next write makes of their text what a first run would.
func TestRemovingTheLastKeyOfAManuallyEditedYAMLFileLeavesAnEmptyMapping(t *testing.T) {
	c, h := crafts["yaml"], applytest.HostWith(t, map[string]string{craftPath: "old: 1\ndebug: true\n"})
	const removal = 6
	scroll := func(version int) *scrolls.Scroll {
		return c.scroll([]declared{{i: removal}, {i: c.count() - 1, version: version}}, "")
	}
	h.MustApply(t, scroll(1))
	h.WriteFile(t, craftPath, strings.Replace(h.ReadFile(t, craftPath), "debug: true\n", "", 1))
	h.MustApply(t, scroll(2))
	fresh := applytest.HostWith(t, map[string]string{craftPath: "old: 1\n"})
	fresh.MustApply(t, scroll(2))
	h.Content(t, craftPath, fresh.ReadFile(t, craftPath))
	h.MustApply(t, nil)
	h.Content(t, craftPath, "old: 1\n")
}
