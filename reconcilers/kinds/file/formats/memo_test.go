package formats

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// keepRows fails if the cached rows or words of a text differ from those of a new parse.
func keepRows(t *rapid.T, d *lineFormat, text []byte, w Wish, peels bool) {
	aim, err := d.aim(w)
	if err != nil {
		t.Fatal(err)
	}
	aim.peels = peels
	got, err := d.read(text, aim)
	want, wantErr := parseOptions{d, aim.dialect, aim.block, peels}.parse(text)
	if wantErr == nil {
		want.aim = aim
	}
	if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(err, wantErr) {
		t.Fatalf("%q\ncached: %+v, %v\nparsed: %+v, %v", text, got, err, want, wantErr)
	}
	if err != nil {
		return
	}
	values := make([]*wordRow, len(want.rows))
	for i, r := range want.rows {
		if r.kind == pairRow && d.sameKey(want, r.key, aim.key) && d.chosen(want, r.block, aim) {
			values[i] = new(d.wordRowOf(want, r, w))
		}
	}
	if !reflect.DeepEqual(d.wordRows(got, aim, w), values) {
		t.Fatalf("%q: the cached words for %s differ", text, wishText(w))
	}
}

func TestCachedRowsAndWordsAreThoseOfANewParse(t *testing.T) {
	lines := []string{"[Unit]", "[s]", "# c", "", "A=a b", "A=\"a,b c\"", "a = b;c # d", "A=$A c", "Environment=\"X=a b\" c", "Ciphers=+a,b", "  d", "fi", "A='"}
	dialects := map[string][]string{"ini": {"", "systemd", "samba", "python"}, "env": {"", "compose", "pam_env"}, "keyword": {"", "sshd"}}
	word := rapid.SampledFrom([]string{"a", "b", "c", "a,b", "e"})
	rapid.Check(t, func(t *rapid.T) {
		newline := rapid.SampledFrom([]string{"\n", "\r\n"}).Draw(t, "newline")
		text := []byte(strings.Join(rapid.SliceOfN(rapid.SampledFrom(lines), 0, 6).Draw(t, "lines"), newline))
		for range 20 {
			format := rapid.SampledFrom([]string{"ini", "env", "keyword"}).Draw(t, "format")
			w := Wish{
				Steps: dotted(rapid.SampledFrom([]string{"A", "Environment", "Ciphers"}).Draw(t, "key")), Word: word.Draw(t, "word"),
				Dialect: rapid.SampledFrom(dialects[format]).Draw(t, "dialect"), Absent: rapid.Bool().Draw(t, "absent"),
				Separator: rapid.SampledFrom([]string{"", ","}).Draw(t, "separator"), Prefix: rapid.SampledFrom([]string{"", "a"}).Draw(t, "prefix"),
			}
			if format == "ini" {
				w.Steps = append(stepsNamed(rapid.SampledFrom([]string{"s", "Unit", "mysqld"}).Draw(t, "section")), w.Steps...)
			}
			e, _ := EditorOf(format)
			out, receipt, err := e.Apply(text, w)
			keepRows(t, e.lines, text, w, rapid.Bool().Draw(t, "peels"))
			if err == nil && rapid.Bool().Draw(t, "keeps the edit") {
				e.Peel(append([]byte("# c\n"), out...), w, receipt)
				keepRows(t, e.lines, out, w, false)
				text = out
			}
		}
	})
}

func TestCachedYAMLIsThatOfANewParse(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		start := rapid.SampledFrom([]string{"", "z: &z {a: 1}\ny: *z\n---\n", "# " + strings.Repeat("long ", yamlPieces.large) + "\n"}).Draw(t, "start")
		text := []byte(start + strings.Join(drawBlockLines(t, 2), "\n") + "\n")
		for range 5 {
			docs, err := parseYAML(text, true)
			if err != nil {
				t.Fatal(err)
			}
			document := rapid.IntRange(0, len(docs)-1).Draw(t, "document")
			w := drawWish(t, docs[document])
			w.Document = document
			out, _, err := yamlFormat{}.Put(text, w)
			if err != nil {
				out = text // a refused edit must leave the cache intact, too
			}
			for _, text := range [][]byte{text, out} {
				same := func(what string, got, want any) {
					if !reflect.DeepEqual(got, want) {
						t.Fatalf("%s of %q after %s\ncached: %v\nparsed: %v", what, text, wishText(w), got, want)
					}
				}
				same("the positions", results(openYAML(text, document)), results(scanYAML(text, document)))
				same("the values", results(readYAML(text)), results(parseYAML(text, true)))
				same("the values without aliases", results(unsharedYAML(text)), results(parseYAML(text, false)))
			}
			text = out
		}
	})
}

func results[T any](value T, err error) []any { return []any{value, fmt.Sprint(err)} }
