package scrolls

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	_ "golem/e2e/steady"
)

// TestAStoredGlyphMatchesTheStandardJSONEncoding: a journal knows a glyph by the hash of these bytes, whichever golem wrote them.
func TestAStoredGlyphMatchesTheStandardJSONEncoding(t *testing.T) {
	text := rapid.StringOfN(rapid.SampledFrom([]rune("ab\"\\\n\t\r<é\u2028\x00{}:,")), 0, 4, -1)
	value := rapid.OneOf(text.AsAny(), rapid.Bool().AsAny(),
		rapid.SampledFrom([]any{nil, json.Number("1.50"), []any{"a", nil}, map[string]any{"size": json.Number("3"), "path": "<"}}))
	rapid.Check(t, func(t *rapid.T) {
		g := &Glyph{
			Kind: "file", Key: MakeKey("file", text.Draw(t, "key")), Version: rapid.IntRange(0, 2).Draw(t, "version"),
			Attrs: rapid.MapOf(text, value).Draw(t, "attrs"), Secret: rapid.SampledFrom([][]string{nil, {"a"}, {"a", "b"}}).Draw(t, "secret"),
			Protect: rapid.Bool().Draw(t, "protect"), Adopt: rapid.Bool().Draw(t, "adopt"), OnUndeclare: text.Draw(t, "on_undeclare"), Leaf: "not stored",
			SecretParts:  rapid.SampledFrom([][]string{nil, {"<a\""}}).Draw(t, "parts"),
			SecretPieces: rapid.SampledFrom([][]string{nil, {"a\nb"}}).Draw(t, "pieces"),
			Uses:         rapid.SampledFrom([][]OutputUse{nil, {{"a", `m["<"]`, "01"}}}).Draw(t, "uses"),
		}
		var want bytes.Buffer
		enc := json.NewEncoder(&want)
		enc.SetEscapeHTML(false)
		if err := enc.Encode(storedGlyph{g.Kind, g.Key, g.Version, g.Attrs, nil, g.Secret, g.Protect, g.OnUndeclare, g.Adopt, g.SecretParts, g.SecretEntries, g.Masked, g.Withheld, nil, g.Uses, g.SecretPieces}); err != nil {
			t.Fatal(err)
		}
		data, err := g.MarshalStored()
		if err != nil || string(data)+"\n" != want.String() {
			t.Fatalf("it is stored as %s, not as %s: %v", data, &want, err)
		}
		if read, err := UnmarshalStored(data); err != nil || !reflect.DeepEqual(read, g.AsStored()) {
			t.Fatalf("%s is taken for %+v, and says %+v: %v", data, g.AsStored(), read, err)
		}
	})
}

func TestAStoredGlyphKeepsBytesThatAreNotUTF8(t *testing.T) {
	text := rapid.Map(rapid.SliceOfN(rapid.Byte(), 0, 3), func(b []byte) string { return string(b) })
	value := rapid.OneOf(text.AsAny(), rapid.Just[any](json.Number("1.50")), rapid.SliceOf(text.AsAny()).AsAny(), rapid.MapOf(text, text.AsAny()).AsAny())
	rapid.Check(t, func(t *rapid.T) {
		g := &Glyph{Attrs: Attrs{"value": value.Draw(t, "value"), "other": value.Draw(t, "other")}}
		data, err := g.MarshalStored()
		if err != nil {
			t.Fatal(err)
		}
		if read, err := UnmarshalStored(data); err != nil || !reflect.DeepEqual(read, g) {
			t.Fatalf("%s comes back as %+v: %v", data, read, err)
		}
	})
}
