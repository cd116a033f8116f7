package edit

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"

	"golem/scrolls"
	"golem/state"
)

func TestChangingAValueInPlaceEqualsReapplyingAllEdits(t *testing.T) {
	texts := []string{
		"", "# only", "# only\r\n", "a: 1", "a: 'x' # c\nb:\n", "b:\r\n    c: \"q\"\r\n    d:   2\r\n", "s:\n  p:\n    x: 1\n\n  q:\n    x: 2\n", "a: &v 1\nz: *v\n",
		"b: {c: 1}\n", "a: |\n  t\nb:\n  c: !!str 1\n", "l:\n- x: 1\n", "a: ~\nb:\n  c:\n    1\n",
	}
	keys := []string{"a", "z", "b", "b.c", "b.d", "b.e.f", "s.p.x", "s.q.x", "s.r.x", "s.t.x", "l.0.x", "l.1.x"}
	values := []any{json.Number("1"), json.Number("2"), "x", "q", "yes", "a: b", "a:b", "|+", "two\nlines", "", nil, true, map[string]any{"c": "x"}}
	draw := rand.New(rand.NewPCG(1, 2))
	glyph := func(key string) *scrolls.Glyph {
		return &scrolls.Glyph{Kind: "entry", Attrs: scrolls.Attrs{"path": "/a.yaml", "key": key, "value": values[draw.IntN(len(values))]}}
	}
	putAll := func(content []byte, layers []state.Layer) []byte {
		for i := range layers {
			put, err := putEntry(layers[i].Glyph, content, -1)
			if err != nil {
				return nil
			}
			content, layers[i].Inverse = put.Content, put.Inverse
		}
		return content
	}
	taken := 0
	for range 4000 {
		found, was := []byte(texts[draw.IntN(len(texts))]), make([]state.Layer, 4)
		for i, key := range draw.Perm(len(keys))[:len(was)] {
			was[i].Glyph = glyph(keys[key])
		}
		left, i := putAll(found, was), draw.IntN(len(was))
		now := slices.Clone(was)
		now[i].Glyph = glyph(was[i].Glyph.Attrs["key"].(string))
		got, inverse, ok := Revalue(&was[i], now[i].Glyph, was[i+1:], left)
		if left == nil || !ok {
			continue
		}
		taken++
		was[i].Inverse = inverse
		want := putAll(found, now)
		if !bytes.Equal(got, want) || !slices.EqualFunc(was, now, func(a, b state.Layer) bool { return bytes.Equal(a.Inverse, b.Inverse) }) {
			t.Fatalf("%v on %q, once %q, gives %q; anew it is %q, or has other inverses", now[i].Glyph.Attrs, left, found, got, want)
		}
	}
	if taken < 400 {
		t.Errorf("only %d values were changed in their place", taken)
	}
}
