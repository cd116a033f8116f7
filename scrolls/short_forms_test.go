package scrolls

import (
	"slices"
	"testing"

	"github.com/zclconf/go-cty/cty"
)

// withShortForms adds a kind whose name may be a list, and lets a line take its path from the label.
func withShortForms(o *Options) {
	line := slices.IndexFunc(o.Kinds, func(k Kind) bool { return k.Name == "line" })
	o.Kinds[line].Attrs[0] = Attr{Name: "path", Type: cty.String, FromLabel: true}
	o.Kinds = append(o.Kinds, Kind{
		Name: "pkg", Version: 1, LabelAttr: "name", Identity: func(a Attrs) []string { return []string{a["name"].(string)} },
		Attrs: []Attr{{Name: "name", Type: cty.String, Several: true}, {Name: "version", Type: cty.String, OfOne: true}, {Name: "hold", Type: cty.Bool}},
		Check: func(a Attrs) []Problem {
			if a["name"] == "" {
				return []Problem{{Attr: "name", Summary: "Name is empty"}}
			}
			return nil
		},
	})
}

func TestAShortFormDeclaresTheSameGlyphsAsItsLongForm(t *testing.T) {
	for short, long := range map[string]string{
		"pkg \"x\" {\nname = [\"b\", \"a\", \"b\"]\nhold = true\n}":  "pkg \"b\" { hold = true }\npkg \"a\" { hold = true }",
		`pkg "x" { name = toset(["b", "a"]) }`:                       "pkg \"a\" {}\npkg \"b\" {}",
		"pkg \"x\" {\nname = [\"a\"]\nversion = \"1\"\n}":            `pkg "a" { version = "1" }`,
		`pkg "x" { name = [] }`:                                      "",
		"line \"/f\" { line = \"a\" }\nline \"/f\" { line = \"b\" }": "line \"a\" {\npath = \"/f\"\nline = \"a\"\n}\nline \"/g\" {\npath = \"/f\"\nline = \"b\"\n}",
	} {
		preview := &Preview{}
		got := must(t, "name = \"n\"\n"+short, withShortForms, func(o *Options) { o.Offline, o.Preview = true, preview }).Glyphs()
		want := must(t, "name = \"n\"\n"+long, withShortForms).Glyphs()
		isSame := func(a, b *Glyph) bool { return a.Key == b.Key && CID(Kind{}, a) == CID(Kind{}, b) }
		if !slices.EqualFunc(got, want, isSame) {
			t.Errorf("%s\ndeclares %v, want %v", short, got, want)
		}
		for _, g := range want {
			if !slices.ContainsFunc(preview.Glyphs, func(shown *Glyph) bool { return isSame(shown, g) }) {
				t.Errorf("the preview of\n%s\nlacks %s", short, g.Key)
			}
		}
	}
}

func TestABadShortFormGetsOneMessage(t *testing.T) {
	for text, want := range map[string]string{
		`pkg "x" { name = ["a", ""] }`:                           "Error: Name is empty",
		`pkg "x" { name = ["a", null] }`:                         "Error: Name is empty",
		`pkg "x" { name = split(",", ",a,") }`:                   "Error: Name is empty",
		`pkg "x" { name = ["a", ["b"]] }`:                        "Error: Wrong type of value…a list of string",
		`pkg "x" { name = sensitive(["hunter2", "b"]) }`:         "Error: Key is sensitive",
		"pkg \"x\" {\nname = [\"a\", \"b\"]\nversion = \"1\"\n}": `Error…line 3…pkg "NAME" { version = `,
		`line "etc/f" { line = "a" }`:                            `Error…needs the argument "path"…path = "/`,
	} {
		wantMessage(t, map[string]string{"main.hcl": text}, want, withShortForms)
	}
}
