package scrolls

import (
	"errors"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"
)

// sayData is a kind of data block whose answer is its own argument, and that cannot answer to "no".
var sayData = DataKind{Gives: []string{"text", "more"}, Kind: Kind{
	Name: "say", Version: 1, Identity: func(Attrs) []string { return nil },
	Attrs: []Attr{{Name: "it", Type: cty.String, Required: true}},
}}

func withData(o *Options) {
	o.Data = []DataKind{sayData}
	o.Read = func(g *Glyph) (map[string]string, error) {
		if it := g.Attrs["it"].(string); it != "no" {
			return map[string]string{"text": it, "more": "more of " + it}, nil
		}
		return nil, errors.New("it says nothing")
	}
}

func withoutHost(o *Options) {
	withData(o)
	o.Read = nil
}

// Data may refer to locals, and locals to data; what one reads, others use.
func TestDataIsReadInTheOrderInWhichItIsNeeded(t *testing.T) {
	files := map[string]string{"main.hcl": `
data "say" "second" {
  it = upper(local.first)
}
locals {
  first = data.say.first.text
}
data "say" "first" {
  it = "one"
}
file "/f" { content = "${data.say.second.text}, ${data.say.second.more}" }
`}
	s := mustDir(t, files, withData)
	if content := s.Glyphs()[0].Attrs["content"]; content != "ONE, more of ONE" {
		t.Errorf("the file has %q", content)
	}
	if len(s.Data) != 2 || s.Data[0].Name != "data.say.first" {
		t.Errorf("it read %+v", s.Data)
	}
	if s := mustDir(t, files, withoutHost); len(s.Glyphs()) != 0 || s.Open != 1 {
		t.Errorf("without a host it knows %d glyphs, and leaves %d open", len(s.Glyphs()), s.Open)
	}
}

// Data that cannot be read leaves out the leaves that use it, with the keys that they declare; a default stands in for it.
func TestUnreadableDataSkipsOnlyTheLeavesThatUseIt(t *testing.T) {
	s := mustDir(t, map[string]string{"main.hcl": `
data "say" "none" { it = "no" }
data "say" "stands" {
  it      = "no"
  default = "in"
}
locals { open = "${data.say.none.text}!" }
scroll "uses" {
  file "/a" { content = local.open }
  file "/b" { content = "" }
}
scroll "named" {
  file "x" {
    path    = "/${data.say.none.text}"
    content = ""
  }
}
scroll "maybe" {
  when = data.say.none.text == "yes"
  file "/c" { content = "" }
}
scroll "other" {
  file "/d" { content = data.say.stands.text }
}
`}, withData)
	for path, want := range map[string]struct {
		held   string
		unsure bool
	}{"uses": {"file:/a file:/b", false}, "named": {"", true}, "maybe": {"", true}} {
		leaf := leafAt(s, path)
		held := make([]string, len(leaf.Held))
		for i, key := range leaf.Held {
			held[i] = string(key)
		}
		explains := strings.HasPrefix(leaf.Lacks, "data.say.none: It says nothing. ") && strings.HasSuffix(leaf.Lacks, "main.hcl:2 a default.")
		if strings.Join(held, " ") != want.held || leaf.Unsure != want.unsure || !explains {
			t.Errorf("%s holds %v, unsure %v, and lacks %q", path, held, leaf.Unsure, leaf.Lacks)
		}
	}
	if g := leafAt(s, "other").Glyphs; len(g) != 1 || g[0].Attrs["content"] != "in" {
		t.Errorf("the default is not taken: %+v", g)
	}
}

func leafAt(s *Scroll, path string) *Leaf {
	for _, leaf := range s.Leaves {
		if leaf.Path == path {
			return leaf
		}
	}
	return &Leaf{}
}

// Sensitive data hides whatever is made of it.
func TestValuesDerivedFromSensitiveDataAreSensitive(t *testing.T) {
	s := mustDir(t, map[string]string{"main.hcl": `
data "say" "secret" {
  it        = "hunter2"
  sensitive = true
}
file "/f" { content = data.say.secret.text }
`}, withData)
	if g := s.Glyphs()[0]; len(g.Secret) != 1 || !s.Data[0].Secret {
		t.Errorf("the content is not hidden: %+v", g.Secret)
	}
}
