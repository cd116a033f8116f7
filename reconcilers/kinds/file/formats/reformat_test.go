package formats

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
)

// indented is a text as a program writes it anew.
func indented(t tb, text []byte, unit string) []byte {
	t.Helper()
	var b bytes.Buffer
	err := json.Indent(&b, text, "", unit)
	if unit == "" {
		b.Reset()
		err = json.Compact(&b, text)
	}
	if err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return append(bytes.TrimSpace(b.Bytes()), '\n')
}

// TestEditsAreUndoneInReformattedJSON: the program keeps every value and indents otherwise. Without
// golem's edits the text is what the program would have made of the original.
func TestEditsAreUndoneInReformattedJSON(t *testing.T) {
	wishes := map[string]Wish{
		"first out":      {Steps: dotted("debug"), Absent: true},
		"one out":        {Steps: dotted("log"), Absent: true},
		"an object out":  {Steps: dotted("pool"), Absent: true},
		"last out":       {Steps: dotted("live"), Absent: true},
		"only one out":   {Steps: dotted("pool.base"), Absent: true},
		"member":         {Steps: dotted("dns"), Value: "1.1.1.1", Member: true},
		"first member":   {Steps: dotted("none"), Value: "x", Member: true},
		"new list":       {Steps: dotted("new.list"), Value: "x", Member: true},
		"value":          {Steps: dotted("log"), Value: "golem"},
		"object's value": {Steps: dotted("pool"), Value: "golem"},
		"new key":        {Steps: dotted("key"), Value: map[string]any{"a": json.Number("1")}},
	}
	const doc = `{"debug": true, "dns": ["8.8.8.8", "9.9.9.9"], "log": {"a": [1, {"b": 2}]}, "pool": {"base": "x"}, "none": [], "live": false}`
	for one, a := range wishes {
		for other, b := range wishes {
			if one == other {
				continue
			}
			for _, units := range [][2]string{{"    ", "  "}, {"  ", "    "}, {"\t", "  "}, {"  ", "\t"}, {"    ", ""}, {"", "  "}} {
				t.Run(fmt.Sprintf("%s, %s, %q", one, other, units), func(t *testing.T) {
					text := indented(t, []byte(doc), units[0])
					want := indented(t, text, units[1])
					type put struct {
						w       Wish
						receipt json.RawMessage
					}
					var puts []put
					for _, w := range []Wish{a, b} {
						out, receipt, err := jsonFormat{}.Put(text, w)
						if err != nil {
							t.Fatal(err)
						}
						text, puts = out, append(puts, put{w, receipt})
					}
					text = indented(t, text, units[1])
					for _, p := range slices.Backward(puts) {
						text = jsonFormat{}.Peel(text, p.w, p.receipt)
					}
					if !bytes.Equal(text, want) {
						t.Errorf("it is\n%s\nwant\n%s", text, want)
					}
				})
			}
		}
	}
}

// TestAnUndoInReformattedJSONKeepsTheOriginalLiterals: names, strings and numbers come back as they
// were, and lists that were on one line stay on one, unless the program writes them otherwise.
func TestAnUndoInReformattedJSONKeepsTheOriginalLiterals(t *testing.T) {
	const found = "{\n    \"a\": 1,\n    \"o\": {\n        \"\\u0061, \\\"\": [1e3, [ ], {}],\n        \"b\": \"]\"\n    },\n    \"z\": 2\n}\n"
	const want = "{\n  \"a\": 1,\n  \"o\": {\n    \"\\u0061, \\\"\": [1e3, [], {}],\n    \"b\": \"]\"\n  },\n  \"z\": 2\n}\n"
	for _, w := range []Wish{{Steps: dotted("o"), Absent: true}, {Steps: dotted("o"), Value: "golem"}} {
		out, receipt, err := jsonFormat{}.Put([]byte(found), w)
		if err != nil {
			t.Fatal(err)
		}
		out = jsonFormat{}.Peel(indented(t, out, "  "), w, receipt)
		if string(out) != want {
			t.Errorf("it is\n%s\nwant\n%s", out, want)
		}
	}
}

// TestARemovedYAMLKeyIsRestoredWithTheCurrentIndentation: with its comment.
func TestARemovedYAMLKeyIsRestoredWithTheCurrentIndentation(t *testing.T) {
	w := Wish{Steps: dotted("log.c"), Absent: true}
	out, receipt, err := yamlFormat{}.Put([]byte("log:\n    a: 1\n    # why\n    c: 3 # his\n    d: 4\n"), w)
	if err != nil {
		t.Fatal(err)
	}
	anew := bytes.ReplaceAll(out, []byte("    "), []byte("  "))
	if back := string(yamlFormat{}.Peel(anew, w, receipt)); back != "log:\n  a: 1\n  # why\n  c: 3 # his\n  d: 4\n" {
		t.Errorf("it is\n%s", back)
	}
}

// TestAReplacedValueIsRestoredWithTheCurrentIndentation: a program that writes a text anew keeps its values
// and indents otherwise.
func TestAReplacedValueIsRestoredWithTheCurrentIndentation(t *testing.T) {
	for _, c := range []struct{ format, name, found string }{
		{"yaml", "a mapping", "x:\n    y: 1\nlog:\n    a:\n        b: 1 # his\n        # why\n        c:\n            d: 2\n    e: 3\n"},
		{"yaml", "a list", "x:\n    y: 1\nlog:\n    a:\n        - b\n        - c: 1\n    e: 3\n"},
		{"yaml", "a text", "x:\n    y: 1\nlog:\n    a: |\n        one\n        two\n    e: 3\n"},
		{"toml", "a value", "[log]\n    a = 1\n    e = 3\n"},
		{"toml", "a list", "[log]\n    a = [\n        1, # his\n        2,\n    ]\n    e = 3\n"},
		{"ini", "a value", "[log]\n    a = 1\n    e = 3\n"},
	} {
		for _, units := range [][2]string{{"    ", "  "}, {"  ", "    "}} {
			for _, w := range []Wish{{Steps: dotted("log.a"), Value: "golem"}, {Steps: dotted("log.a"), Absent: true}} {
				t.Run(fmt.Sprintf("%s, %s, %v, %d blanks", c.format, c.name, w.Absent, len(units[0])), func(t *testing.T) {
					anew := func(text []byte, from, to string) []byte {
						var out []byte
						for line := range bytes.Lines(text) {
							rest := bytes.TrimLeft(line, " ")
							deep := len(line) - len(rest)
							out = append(out, bytes.Repeat([]byte(to), deep/len(from))...)
							out = append(append(out, line[:deep%len(from)]...), rest...)
						}
						return out
					}
					found := anew([]byte(c.found), "    ", units[0])
					f := Formats[c.format]
					out, receipt, err := f.Put(found, w)
					if err != nil {
						t.Fatal(err)
					}
					if back := f.Peel(out, w, receipt); !bytes.Equal(back, found) {
						t.Fatalf("it is\n%s\nand was\n%s", back, found)
					}
					is, want := f.Peel(anew(out, units[0], units[1]), w, receipt), anew(found, units[0], units[1])
					if !bytes.Equal(is, want) {
						t.Errorf("it is\n%s\nwant\n%s", is, want)
					}
				})
			}
		}
	}
}
