package edit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/e2e/steady/corpus"
	"golem/scrolls"
)

// editGlyph is a glyph of a kind of edit, checked as the loader checks it.
func editGlyph(t interface{ Fatalf(string, ...any) }, kind string, attrs scrolls.Attrs) *scrolls.Glyph {
	k := kindOf(&scrolls.Glyph{Kind: kind})
	if attrs["path"] == nil {
		attrs["path"] = "/etc/it.conf"
	}
	if problems := k.Check(attrs); len(problems) > 0 {
		t.Fatalf("%s %v: %+v", kind, attrs, problems)
	}
	return &scrolls.Glyph{Kind: kind, Attrs: attrs, Key: scrolls.MakeKey(kind, k.Identity(attrs)...)}
}

// put puts a glyph on a text. What it leaves, it holds, and putting it again changes nothing.
func put(t interface{ Fatalf(string, ...any) }, g *scrolls.Glyph, text string) (string, json.RawMessage) {
	e := kindOf(g).Edit
	got, err := e.Put(g, []byte(text), -1)
	if err != nil {
		t.Fatalf("put %s on %q: %v", g.Key, text, err)
	}
	if !e.Holds(g, got.Content) {
		t.Fatalf("%s does not hold on %q, which it left of %q", g.Key, got.Content, text)
	}
	if got.Changed == (string(got.Content) == text) {
		t.Fatalf("put %s on %q says changed = %v and leaves %q", g.Key, text, got.Changed, got.Content)
	}
	again, err := e.Put(g, got.Content, -1)
	if err != nil || again.Changed || !bytes.Equal(again.Content, got.Content) {
		t.Fatalf("put %s again on %q: %q, %v", g.Key, got.Content, again.Content, err)
	}
	return string(got.Content), got.Inverse
}

func peel(g *scrolls.Glyph, inverse json.RawMessage, text string) string {
	return string(kindOf(g).Edit.Peel(g, inverse, []byte(text)).Content)
}

// texts draw what is in files: line endings of every sort, a byte order mark, bytes that
// are no UTF-8, no final newline, lines that are equal, and lines that the glyphs name.
func texts(words ...string) *rapid.Generator[string] {
	line := rapid.SampledFrom(append([]string{"", "a", "b", "caf\xe9", "x=1", "\tin", "\r", "a\rb", "nul\x00"}, words...))
	return rapid.Custom(func(t *rapid.T) string {
		var out strings.Builder
		if rapid.IntRange(0, 9).Draw(t, "bom") == 0 {
			out.Write(bom)
		}
		end := rapid.SampledFrom([]string{"\n", "\n", "\r\n", "mixed"}).Draw(t, "ending")
		for range rapid.IntRange(0, 8).Draw(t, "lines") {
			out.WriteString(line.Draw(t, "line"))
			if one := end; one == "mixed" {
				out.WriteString(rapid.SampledFrom([]string{"\n", "\r\n"}).Draw(t, "this ending"))
			} else {
				out.WriteString(one)
			}
		}
		text := out.String()
		if rapid.Bool().Draw(t, "no final newline") {
			text = strings.TrimSuffix(strings.TrimSuffix(text, "\n"), "\r")
		}
		return text
	})
}

var editWords = []string{"x=2", "#x=1", "new", "# BEGIN golem web", "# END golem web", "in it", "found"}

// drawEdit draws a glyph of any edit that lies in this folder.
func drawEdit(t *rapid.T) *scrolls.Glyph {
	if rapid.IntRange(0, 2).Draw(t, "region") == 0 {
		a := drawRegion(t)
		a["content"] = rapid.SampledFrom([]string{"", "in it\n", "a\nb", "\n\n"}).Draw(t, "block")
		return editGlyph(t, "region", a)
	}
	a := scrolls.Attrs{"path": "/d/it", "line": rapid.SampledFrom([]string{"new", "x=1", "a", "caf\xe9"}).Draw(t, "text")}
	drawForm(t, a, []string{"^x=", "^#?x=", "a", "^b$", "none", "^$"})
	return editGlyph(t, "line", a)
}

// manyDraws lets a property be tried on some hundreds of draws, and on many more where
// there is time.
func manyDraws(t *testing.T) {
	t.Cleanup(steady.Cases(300, 10_000))
}

// TestUndoingAnEditRestoresTheOriginalText is the law of edits, over texts of every sort.
func TestUndoingAnEditRestoresTheOriginalText(t *testing.T) {
	manyDraws(t)
	rapid.Check(t, func(t *rapid.T) {
		g := drawEdit(t)
		text := texts(editWords...).Draw(t, "text")
		got, err := kindOf(g).Edit.Put(g, []byte(text), -1)
		if err != nil {
			return // refused: markers that are broken, text that looks like UTF-16
		}
		if back := peel(g, got.Inverse, string(got.Content)); back != text {
			t.Fatalf("%s %v\non      %q\nleft    %q\nand gave %q", g.Key, g.Attrs, text, got.Content, back)
		}
	})
}

// TestApplyingAnEditIsIdempotent: what an edit leaves it holds on, and putting it again is nothing.
func TestApplyingAnEditIsIdempotent(t *testing.T) {
	manyDraws(t)
	rapid.Check(t, func(t *rapid.T) {
		g := drawEdit(t)
		text := texts(editWords...).Draw(t, "text")
		if _, err := kindOf(g).Edit.Put(g, []byte(text), -1); err != nil {
			return
		}
		put(t, g, text)
	})
}

// TestUndoingSeveralEditsInReverseRestoresTheText: several edits on one text come off newest first, to the byte.
func TestUndoingSeveralEditsInReverseRestoresTheText(t *testing.T) {
	manyDraws(t)
	rapid.Check(t, func(t *rapid.T) {
		text := texts(editWords...).Draw(t, "text")
		type layer struct {
			g       *scrolls.Glyph
			inverse json.RawMessage
			beneath string
		}
		var stack []layer
		now := text
		for range rapid.IntRange(1, 6).Draw(t, "edits") {
			g := drawEdit(t)
			got, err := kindOf(g).Edit.Put(g, []byte(now), -1)
			if err != nil {
				continue
			}
			stack = append(stack, layer{g, got.Inverse, now})
			now = string(got.Content)
		}
		for _, l := range slices.Backward(stack) {
			if now = peel(l.g, l.inverse, now); now != l.beneath {
				t.Fatalf("%s gave %q, not %q", l.g.Key, now, l.beneath)
			}
		}
	})
}

// TestAManualChangeSurvivesTheUndoOfAnEdit: whatever a stranger adds, nothing of it is lost by putting and
// peeling, and the rest comes back.
func TestAManualChangeSurvivesTheUndoOfAnEdit(t *testing.T) {
	manyDraws(t)
	rapid.Check(t, func(t *rapid.T) {
		g := drawEdit(t)
		text := texts(editWords...).Draw(t, "text")
		got, err := kindOf(g).Edit.Put(g, []byte(text), -1)
		if err != nil {
			return
		}
		// He adds a line of his own somewhere, a whole one.
		at := strangerAt(t, g, got.Content)
		his := "his own" + ending(got.Content, at)
		if !startsLine(got.Content, at) {
			his = "\n" + his
		}
		changed := string(got.Content[:at]) + his + string(got.Content[at:])
		off := kindOf(g).Edit.Peel(g, got.Inverse, []byte(changed))
		if !strings.Contains(string(off.Content), "his own") && !bytes.Contains(off.Lost, []byte("his own")) {
			t.Fatalf("%s lost the stranger's line: %q became %q", g.Key, changed, off.Content)
		}
		was := wordsOf(text)
		is := wordsOf(strings.Replace(string(off.Content), "his own", "", 1))
		if len(off.Lost) == 0 && !slices.Equal(was, is) {
			t.Fatalf("%s %v\nfound   %q\nchanged %q\ngave    %q", g.Key, g.Attrs, text, changed, off.Content)
		}
	})
}

// wordsOf are a text's words, wherever its lines end.
func wordsOf(text string) []string { return strings.Fields(strings.ReplaceAll(text, string(bom), "")) }

// TestManuallyAddedLinesSurviveTheUndoOfSeveralEdits: with several edits on a text, and lines of a stranger's
// anywhere since, taking the edits off loses none of them, nor what the edits replaced.
func TestManuallyAddedLinesSurviveTheUndoOfSeveralEdits(t *testing.T) {
	manyDraws(t)
	rapid.Check(t, func(t *rapid.T) {
		now := []byte(texts("x=2", "#x=1", "found").Draw(t, "text"))
		type layer struct {
			g       *scrolls.Glyph
			inverse json.RawMessage
		}
		var stack []layer
		for range rapid.IntRange(1, 5).Draw(t, "edits") {
			g := drawEdit(t)
			if got, err := kindOf(g).Edit.Put(g, now, -1); err == nil {
				stack, now = append(stack, layer{g, got.Inverse}), got.Content
			}
		}
		his := rapid.IntRange(1, 3).Draw(t, "his lines")
		for i := range his {
			at := strangerAt(t, &scrolls.Glyph{}, now)
			line := fmt.Sprintf("his own %d", i) + ending(now, at)
			if !startsLine(now, at) {
				line = "\n" + line
			}
			now = slices.Concat(now[:at], []byte(line), now[at:])
		}
		var lost []byte
		for _, l := range slices.Backward(stack) {
			off := kindOf(l.g).Edit.Peel(l.g, l.inverse, now)
			now, lost = off.Content, append(lost, off.Lost...)
		}
		for i := range his {
			if his := fmt.Appendf(nil, "his own %d", i); !bytes.Contains(now, his) && !bytes.Contains(lost, his) {
				t.Fatalf("%s is lost: %q", his, now)
			}
		}
	})
}

// strangerAt draws a line's beginning, outside of a block of golem's.
func strangerAt(t *rapid.T, g *scrolls.Glyph, content []byte) int {
	at := []int{len(content)}
	var inside *block
	if g.Kind == "region" {
		inside, _ = findBlock(regionArgumentsOf(g.Attrs), content)
	}
	for _, r := range rows(content) {
		if inside == nil || r.start <= inside.start || r.start >= inside.end {
			at = append(at, r.start)
		}
	}
	return rapid.SampledFrom(at).Draw(t, "where he writes")
}

// TestLineAndRegionEditsOfDebianFilesAreUndoneExactly tries edits on small files that nobody here wrote.
func TestLineAndRegionEditsOfDebianFilesAreUndoneExactly(t *testing.T) {
	files := slices.DeleteFunc(corpus.Files(t), func(f corpus.File) bool { return len(f.Text) >= 32<<10 || isUTF16(f.Text) })
	glyphs := []*scrolls.Glyph{
		editGlyph(t, "line", scrolls.Attrs{"line": "golem was here"}),
		editGlyph(t, "line", scrolls.Attrs{"line": "golem = here", "match": "=", "on_many": "all"}),
		editGlyph(t, "line", scrolls.Attrs{"line": "golem first", "match": "e", "on_many": "first", "after": "a"}),
		editGlyph(t, "line", scrolls.Attrs{"ensure": "absent", "match": "^#"}),
		editGlyph(t, "line", scrolls.Attrs{"ensure": "absent", "match": "[a-m]$"}),
		editGlyph(t, "region", scrolls.Attrs{"name": "test", "content": "some\nlines\n", "before": "^[^#]"}),
		editGlyph(t, "region", scrolls.Attrs{"name": "end", "content": "some\nlines", "indent": "4"}),
	}
	tried := 0
	for _, n := range steady.Some(t, len(files), 375) {
		tried++
		file, now := files[n].Path, string(files[n].Text)
		var inverses []json.RawMessage
		var beneath []string
		for _, g := range glyphs {
			beneath = append(beneath, now)
			left, inverse := put(t, g, now)
			inverses, now = append(inverses, inverse), left
		}
		for i, g := range slices.Backward(glyphs) {
			if now = peel(g, inverses[i], now); now != beneath[i] {
				t.Fatalf("%s: %s does not come off", file, g.Key)
			}
		}
	}
	t.Logf("%d files, %d edits on each", tried, len(glyphs))
}

func drawRegion(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{
		"path": "/d/it", "name": rapid.SampledFrom([]string{"web", "a b"}).Draw(t, "name"),
		"content": rapid.SampledFrom([]string{"", "one", "one\n\ttwo\n\n", "crlf\r\n", "found"}).Draw(t, "body"),
	}
	switch rapid.IntRange(0, 4).Draw(t, "markers") {
	case 0:
		a["marker_begin"], a["marker_end"] = "<<<", ">>>"
	case 1:
		a["comment"] = rapid.SampledFrom([]string{"//", "<!-- -->"}).Draw(t, "comment")
	case 2:
		a["indent"] = rapid.SampledFrom([]string{"2", "\t"}).Draw(t, "indent")
	}
	if where := rapid.SampledFrom([]string{"", "", "before", "after"}).Draw(t, "where"); where != "" {
		a[where] = rapid.SampledFrom([]string{"found", "^x", "none"}).Draw(t, "beside")
	}
	return a
}

// drawForm draws what a line has beside its text: nothing, mostly.
func drawForm(t *rapid.T, a scrolls.Attrs, regexps []string) {
	re := rapid.SampledFrom(regexps)
	switch rapid.SampledFrom([]string{"plain", "plain", "match", "absent", "none matching"}).Draw(t, "form") {
	case "match":
		a["match"] = re.Draw(t, "match")
		a["on_many"] = rapid.SampledFrom([]string{"first", "last", "all"}).Draw(t, "many")
	case "absent":
		a["ensure"] = "absent"
		return
	case "none matching":
		a["ensure"], a["match"] = "absent", re.Draw(t, "match")
		delete(a, "line")
		return
	}
	if where := rapid.SampledFrom([]string{"", "", "before", "after"}).Draw(t, "where"); where != "" {
		a[where] = re.Draw(t, "beside")
	}
	if rapid.IntRange(0, 9).Draw(t, "validate") == 0 {
		a["validate"] = []any{"test", "-s", "%s"}
	}
}
