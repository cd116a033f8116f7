package edit

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

func plainGlyph(line string) *scrolls.Glyph {
	return &scrolls.Glyph{Kind: "line", Key: scrolls.MakeKey("line", "/f", line), Attrs: scrolls.Attrs{"path": "/f", "line": line}}
}

// TestTheFastDiffsOfLinesAgreeWithAFullScan: what the index and the adder say of a line is what a look through the whole file says.
func TestTheFastDiffsOfLinesAgreeWithAFullScan(t *testing.T) {
	words := []string{"a", "ab", "b", "ba", "c", "d", "e", "f"}
	row := rapid.Custom(func(t *rapid.T) string {
		return rapid.SampledFrom(words).Draw(t, "word") + rapid.SampledFrom([]string{"\n", "\n", "\n", "\r\n", "\n\n", "", "\r"}).Draw(t, "end")
	})
	peeled, added := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		content := []byte(rapid.SampledFrom([]string{"", "", string(bom), "\x00\n"}).Draw(t, "head") + strings.Join(rapid.SliceOfN(row, 0, 20).Draw(t, "rows"), ""))
		context := rapid.SampledFrom([]int{0, port.DiffContext}).Draw(t, "context")
		index, adder, grown := LineIndex{asked: fewLines}, LineAdder{}, content
		for _, word := range words {
			g := plainGlyph(word)
			if _, there := index.Only(g, content); there && !lineHolds(g, content) {
				t.Fatalf("%q is found in %q", word, content)
			}
			layer := state.Layer{Glyph: g, Inverse: host.Encode(lineInverse{Added: true})}
			if got, ok := index.PeelDiff(context, layer, content); ok {
				if peeled++; got != port.UnifiedWith(context, content, peelLine(g, layer.Inverse, content).Content) {
					t.Fatalf("%q goes from %q as\n%s", word, content, got)
				}
			}
			if put, _ := adder.Put(g, grown, -1); put.Changed {
				if added++; adder.Diff(context, grown) != port.UnifiedWith(context, grown, put.Content) {
					t.Fatalf("%q is added to %q as\n%s", word, grown, adder.Diff(context, grown))
				}
				grown = put.Content
			}
		}
	})
	if peeled == 0 || added == 0 {
		t.Errorf("%d lines were taken off and %d added the quick way", peeled, added)
	}
}
