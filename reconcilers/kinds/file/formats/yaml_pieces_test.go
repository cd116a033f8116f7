package formats

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
	"pgregory.net/rapid"
)

// keepPieces fails if s decodes a text otherwise than a full parse does. It reports whether s has decoded the text.
func keepPieces(t tb, s *yamlSplitter, text string) bool {
	doc := s.decode([]byte(text))
	if doc == nil {
		return false
	}
	for _, follow := range []bool{true, false} {
		if want, err := parseYAML([]byte(text), follow); err != nil || !reflect.DeepEqual([]any{doc}, want) {
			t.Fatalf("%q\nin pieces: %#v\nas a whole: %#v, %v", text, doc, want, err)
		}
	}
	return true
}

// drawBlockLines draws the lines of a valid block collection.
func drawBlockLines(t *rapid.T, depth int) (lines []string) {
	leaves := [][]string{
		{""},
		{" 1"},
		{" 'a: b' # c"},
		{" [a, {b: c}]"},
		{" &a x"},
		{" !!str 1"},
		{" a", "  b"},
		{" |", "  a: 1", "  # text", "  - b"},
		{" |+", "  a", ""},
		{" >2-", "    a", "  b"},
		{" |"},
		{` "a`, `  b"`},
		{" 1", "", "# c"},
	}
	isList := rapid.Bool().Draw(t, "is a list")
	for range rapid.IntRange(1, 4).Draw(t, "entries") {
		lead := "-"
		if !isList {
			lead = rapid.SampledFrom([]string{"a:", "b:", "c d:", `"e":`, "1:", "<<:", "x:"}).Draw(t, "name")
		}
		if depth == 0 || rapid.Bool().Draw(t, "is a leaf") {
			leaf := rapid.SampledFrom(leaves).Draw(t, "leaf")
			lines = append(append(lines, lead+leaf[0]), leaf[1:]...)
			continue
		}
		inner, indent := drawBlockLines(t, depth-1), spaces(rapid.IntRange(1, 4).Draw(t, "indentation"))
		switch isCompact := rapid.Bool().Draw(t, "is compact"); {
		case isCompact && isList:
			lead, inner, indent = lead+indent+inner[0], inner[1:], indent+" "
		case isCompact && inner[0][0] == '-':
			indent = ""
		default:
			lead += rapid.SampledFrom([]string{"", " # c", " &b"}).Draw(t, "rest of the line")
		}
		lines = append(lines, lead)
		for _, line := range inner {
			lines = append(lines, indent+line)
		}
	}
	return lines
}

// yamlHazards are texts that can change the meaning of the lines around them.
var yamlHazards = []string{
	`"`, "'", "[", "]", "{", "}", "{a: 1}", "[a]", "[a]: b", "? a", "? [a]", ": b", "?", ":", "-", "- a", "a", "a: 1", "a: b: c", "&a", "*a", "a: *a", "&a a: 1",
	"!!map", "!t a: 1", "|", ">+", "#", "\t", "\t# c", " ", "---", "--- a", "...", "... a: 1", "%YAML 1.2", "%TAG ! x:", "\r", "\r---\r", "\u0085", "\u2028", bom, "\x00", "\xff",
}

func TestYAMLInPiecesIsDecodedAsAWhole(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := &yamlSplitter{large: rapid.IntRange(1, 40).Draw(t, "large"), entriesPerPiece: rapid.Uint32Range(1, 3).Draw(t, "entries per piece")}
		start := rapid.SampledFrom([]string{"", "---\n", "# c\n\n--- # c\n", bom}).Draw(t, "start")
		newline := rapid.SampledFrom([]string{"\n", "\r\n"}).Draw(t, "newline")
		end := rapid.SampledFrom([]string{newline, ""}).Draw(t, "end")
		valid := drawBlockLines(t, 3)
		if text := start + strings.Join(valid, newline) + end; !keepPieces(t, s, text) && len(text) >= s.large {
			t.Fatalf("%q is not decoded in pieces", text)
		}
		for range 10 {
			lines := slices.Clone(valid)
			for range rapid.IntRange(1, 3).Draw(t, "changes") {
				i, hazard := rapid.IntRange(0, len(lines)-1).Draw(t, "line"), rapid.SampledFrom(yamlHazards).Draw(t, "hazard")
				indent := len(lines[i]) - len(strings.TrimLeft(lines[i], " "))
				switch rapid.IntRange(0, 3).Draw(t, "place") {
				case 0:
					lines = slices.Insert(lines, i, spaces(indent+rapid.IntRange(-2, 1).Draw(t, "shift"))+hazard)
				case 1:
					lines[i] += " " + hazard
				case 2:
					lines[i] = lines[i][:indent] + hazard + lines[i][indent:]
				default:
					lines[i] = hazard + lines[i]
				}
			}
			keepPieces(t, s, start+strings.Join(lines, newline)+end)
		}
	})
}

func TestTheYAMLTestSuiteIsDecodedInPiecesAsAWhole(t *testing.T) {
	s, decoded := &yamlSplitter{large: 1, entriesPerPiece: 1}, 0
	for _, doc := range yamlSuite(t) {
		if keepPieces(t, s, string(doc.text)) {
			decoded++
		}
	}
	if decoded < 50 {
		t.Errorf("only %d texts are decoded in pieces", decoded)
	}
}

func TestRareYAMLIsNotDecodedInPieces(t *testing.T) {
	for _, text := range []string{
		bom + bom + "a:\n b: 1\n", "- \"a\n%YAML 1.2 b\"\n", "a: 1\r...\nb: 2\n", "a: 1\n...\nb: 2\n", "a: &a 1\nb: *a\n",
		"a: 1\nb:\n  [c]: 2\n", "a: 1\n{b: 2}\n", "a: 1\n&b\nc: 2\n", "a: \"b\nc: d\"\n",
	} {
		if keepPieces(t, &yamlSplitter{large: 1, entriesPerPiece: 1}, text) {
			t.Errorf("%q is decoded in pieces", text)
		}
	}
}

func TestDeepYAMLIsNotSplitAtEachLevel(t *testing.T) {
	s := &yamlSplitter{large: 1, entriesPerPiece: 1}
	if !keepPieces(t, s, strings.Repeat("- ", 900)+"a\n") || len(s.current) > maxSplitColumn {
		t.Errorf("%d pieces", len(s.current))
	}
}

func TestAQuotedNameIsReadAsTheLibraryReadsIt(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		mark := rapid.SampledFrom([]string{`"`, "'"}).Draw(t, "quote")
		raw := mark + rapid.StringOfN(rapid.RuneFrom([]rune("an \t\n\\\"'#:-~é\x7f")), 0, 5, -1).Draw(t, "name") + mark
		var doc yaml.Node
		isScalar := yaml.Unmarshal([]byte(raw), &doc) == nil && doc.Content[0].Kind == yaml.ScalarNode
		if name, ok := yamlName([]byte(raw)); ok != isScalar || (ok && name != doc.Content[0].Value) {
			t.Fatalf("%s is read as %q, %t", raw, name, ok)
		}
	})
}

func TestAPieceWithTextAfterItsDocumentIsLeftToTheWholeParse(t *testing.T) {
	for _, text := range []string{"a: 1\n---\nb: 2\n", "[a]\nb: 2\n", "  a: 1\nb: 2\n"} {
		if value := decodePiece([]byte(text)); value != nil {
			t.Errorf("%q is decoded as %v", text, value)
		}
	}
}
