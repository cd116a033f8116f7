package quickjson

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

// usual is JSON as golem writes it, and unusual is all else that is worth a try.
var (
	usual = []string{
		`0`, `-1`, `9223372036854775807`, `""`, `"a\n\t\r\"\\é<"`, `{}`, `[]`, `null`, `[true,false,{"b":[1],"a":{}}]`,
		`{"node":{"type":"file","mode":416,"uid":0,"gid":0,"mtime":1798160615314694139,"flags":-1}}`,
	}
	unusual = []string{
		``, `-`, `-0`, `01`, `1.5`, `1e3`, `9223372036854775808`, `18446744073709551617`, `"`, `"\`, `"\x"`, `"\u2028\u0000\b\f"`, "\"\n\"",
		"\"\xff\x7f\u2028\"", `{"a"}`, `{"a":1,}`, `{1:1}`, `[1,]`, `[,]`, `[1}`, `[1 ]`, ` 1`, `truefalse`, `{}}`, strings.Repeat("[", 20000) + strings.Repeat("]", 20000),
	}
)

func seed(f *testing.F) {
	f.Helper()
	for _, text := range append(usual[:len(usual):len(usual)], unusual...) {
		f.Add([]byte(text))
	}
}

func TestGolemsOwnJSONTakesTheFastPath(t *testing.T) {
	for _, text := range usual {
		if !Usual([]byte(text)) {
			t.Errorf("%s is left to the library", text)
		}
	}
}

func FuzzWhatIsReadIsWhatTheLibraryReads(f *testing.F) {
	seed(f)
	f.Fuzz(func(t *testing.T, text []byte) {
		var compact bytes.Buffer
		if err := json.Compact(&compact, text); Usual(text) && (err != nil || !bytes.Equal(compact.Bytes(), text)) {
			t.Errorf("%q is taken; the library makes %q of it: %v", text, compact.Bytes(), err)
		}
		var number int64
		r := Read(text)
		if got := r.Number(); r.Whole() && (json.Unmarshal(text, &number) != nil || got != number) {
			t.Errorf("%q is read as %d", text, got)
		}
		var word string
		r = Read(text)
		if got := r.Text(); r.Whole() && (json.Unmarshal(text, &word) != nil || string(got) != word) {
			t.Errorf("%q is read as %q", text, got)
		}
	})
}

func FuzzWhatIsWrittenIsWhatTheLibraryWrites(f *testing.F) {
	seed(f)
	f.Fuzz(func(t *testing.T, text []byte) {
		words := strings.Split(string(text), ",")
		values := []any{string(text), map[string]any{string(text): true, "m": map[string]any(nil)}}
		var value any
		if json.Unmarshal(text, &value) == nil {
			values = append(values, value)
		}
		same := func(got []byte, value any) {
			if want, err := appendWithEncoder([]byte("x"), value); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%q is written, and the library writes %q: %v", got, want, err)
			}
		}
		for _, value := range values {
			got, err := Append([]byte("x"), value)
			if err != nil {
				t.Fatal(err)
			}
			same(got, value)
		}
		same(AppendTexts([]byte("x"), words), words)
	})
}
