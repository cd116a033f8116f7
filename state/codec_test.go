package state

import (
	"encoding/json"
	"reflect"
	"testing"

	"golem/scrolls"
)

// TestAGlyphIsKnownByItsStoredBytes: a declared glyph stands for the journal's only if decoding that would give the same.
func TestAGlyphIsKnownByItsStoredBytes(t *testing.T) {
	all := []*scrolls.Glyph{
		{Attrs: scrolls.Attrs{"content": "a\n"}},
		{Attrs: scrolls.Attrs{"content": "a\n"}, Protect: true},
		{Attrs: scrolls.Attrs{"content": "a\n"}, Secret: []string{"content"}},
		{Attrs: scrolls.Attrs{"content": "é\x00"}},
		{Attrs: scrolls.Attrs{"source": map[string]any{"size": json.Number("1")}}},
		{Attrs: scrolls.Attrs{"content": "\xff"}},
	}
	for _, was := range all {
		body, err := was.MarshalStored()
		if err != nil {
			t.Fatal(err)
		}
		read, err := scrolls.UnmarshalStored(body)
		if err != nil {
			t.Fatal(err)
		}
		for _, is := range all {
			d := &decoder{expected: map[scrolls.Key]*scrolls.Glyph{"k": is}}
			got := d.matchExpected("k", body)
			if (got != nil) != reflect.DeepEqual(is, read) || got != nil && !reflect.DeepEqual(got, read) {
				t.Errorf("beside %+v, %s is taken for %+v", is, body, got)
			}
		}
	}
}
