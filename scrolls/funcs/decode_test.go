package funcs

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
)

func TestADecodingFunctionReadsItsTextOnce(t *testing.T) {
	reads := 0
	decode := withDecoder(stdlib.JSONDecodeFunc, func(text string) (cty.Value, error) {
		reads++
		return cty.StringVal(text), nil
	})
	if got, err := decode.Call([]cty.Value{cty.StringVal("a")}); err != nil || !got.RawEquals(cty.StringVal("a")) || reads != 1 {
		t.Errorf("%#v, %v after %d reads; want \"a\" after one", got, err, reads)
	}
}

// wantAsCty fails unless both functions give one value for a text, or both refuse it. It reports whether they gave a value.
func wantAsCty(t *testing.T, own, ctys function.Function, text string) bool {
	t.Helper()
	args := []cty.Value{cty.StringVal(text)}
	got, err := own.Call(args)
	want, ctysErr := ctys.Call(args)
	if (err == nil) != (ctysErr == nil) || (err == nil && !got.RawEquals(want)) {
		t.Fatalf("%q: %#v, %v; want %#v, %v", text, got, err, want, ctysErr)
	}
	return err == nil
}

func drawJSON(r *rand.Rand, depth int) string {
	texts := []string{`"a"`, `"b"`, `""`, `"\u00e9"`, `"\ud800"`, `"\"\n["`}
	scalars := append([]string{"0", "-0", "7", "-9223372036854775808", "1.5", "1e400", "123456789012345678901234567890", "true", "false", "null"}, texts...)
	if depth == 0 || r.IntN(3) == 0 {
		return scalars[r.IntN(len(scalars))]
	}
	isObject, parts := r.IntN(2) == 0, make([]string, r.IntN(4))
	for i := range parts {
		if parts[i] = drawJSON(r, depth-1); isObject {
			parts[i] = texts[r.IntN(len(texts))] + ": " + parts[i]
		}
	}
	if isObject {
		return "{" + strings.Join(parts, ",\n") + "}"
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

func TestJSONDecodeGivesTheValuesOfCty(t *testing.T) {
	r, values := rand.New(rand.NewPCG(1, 2)), 0
	for range 3000 {
		text := drawJSON(r, 4)
		if wantAsCty(t, jsonDecodeFunc, stdlib.JSONDecodeFunc, text) {
			values++
		}
		wantAsCty(t, jsonDecodeFunc, stdlib.JSONDecodeFunc, text[:r.IntN(len(text))])
	}
	wantAsCty(t, jsonDecodeFunc, stdlib.JSONDecodeFunc, "[1,"+strings.Repeat("true,", 1<<16)+"2]")
	if values < 2000 {
		t.Errorf("only %d texts had a value", values)
	}
}

func TestCSVDecodeGivesTheValuesOfCty(t *testing.T) {
	for _, text := range []string{"", "a,b\n", "a,b\n1,2\n3,\"4\n\"\"\"\n", "a,a\n1,2\n", "a,b\n1\n", "a\n\"x", "e\u0301\ne\u0301\n"} {
		wantAsCty(t, csvDecodeFunc, stdlib.CSVDecodeFunc, text)
	}
}

func TestJSONDecodeNamesTheLineOfAMistake(t *testing.T) {
	for text, want := range map[string]string{
		"[1,\n2,\n]":               "line 2: invalid character ','",
		"{\"a\": 1,\n\"a\": \"\"}": `line 2: duplicate "a" property`,
		"[1]\n]":                   "more text follows",
		"[\n[":                     "line 2: unexpected EOF",
		" ":                        "it has no JSON value",
	} {
		if _, err := decodeJSON(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	nested := func(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }
	if _, err := decodeJSON(nested(maxDepth)); err != nil {
		t.Errorf("the deepest text: %v", err)
	}
	if _, err := decodeJSON(nested(maxDepth + 1)); err == nil || !strings.Contains(err.Error(), errTooDeep.Error()) {
		t.Errorf("one level more: %v", err)
	}
}
