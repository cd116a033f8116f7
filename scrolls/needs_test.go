package scrolls

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// A need names a scroll beside the one that has it, or beside one around it, and stands for all leaves in that.
func TestNeedsResolvesToTheNearestScroll(t *testing.T) {
	s := mustDir(t, map[string]string{
		"main.hcl": `
scroll "code" {
  file "/code" { content = "" }
}
scroll "never" {
  when = false
  file "/never" { content = "" }
}
scroll "sites" {
  for_each = toset(["a", "b"])
  scroll "code" {
    file "code" {
      path    = "/${each.key}/code"
      content = ""
    }
  }
  scroll "app" {
    needs = ["code", "never"]
    file "app" {
      path    = "/${each.key}/app"
      content = ""
    }
  }
}
scroll "jobs" {
  needs = ["sites"]
  scroll "one" {
    needs = ["code"]
    file "/one" { content = "" }
  }
  scroll "two" {
    needs = ["sites[\"b\"]/app", "sites/code"]
    file "/two" { content = "" }
  }
}
scroll "given" {
  source = "./taking"
  needs  = ["an input"]
}
scroll "waits" {
  source = "./plain"
  needs  = ["given"]
}
`,
		"taking/main.hcl": `
variable "needs" { type = list(string) }
file "/given" { content = var.needs[0] }
`,
		"plain/main.hcl": `
scroll "first" {
  file "/first" { content = "" }
}
scroll "second" {
  needs = ["first"]
  file "/second" { content = "" }
}
`,
	})
	var got []string
	for _, leaf := range s.Leaves {
		got = append(got, fmt.Sprintf("%s: %s", leaf.Path, strings.Join(leaf.Needs, " ")))
	}
	want := `code: 
sites["a"]/code: 
sites["a"]/app: sites["a"]/code
sites["b"]/code: 
sites["b"]/app: sites["b"]/code
jobs/one: sites["a"]/code sites["a"]/app sites["b"]/code sites["b"]/app code
jobs/two: sites["a"]/code sites["a"]/app sites["b"]/code sites["b"]/app
given: 
waits/first: given
waits/second: given waits/first`
	if text := strings.Join(got, "\n"); text != want {
		t.Errorf("the leaves need\n%s", text)
	}
	if content := s.Glyphs()[7].Attrs["content"]; content != "an input" {
		t.Errorf("the module was given %q", content)
	}
}

func TestAScrollMayNeedOneWhoseInstancesAreUnknown(t *testing.T) {
	withData := func(o *Options) {
		o.Data = []DataKind{{Kind: Kind{Name: "probe", Identity: func(Attrs) []string { return nil }}, Gives: []string{"out"}}}
	}
	unreadable := func(o *Options) {
		o.Read = func(*Glyph) (map[string]string, error) { return nil, errors.New("no answer") }
	}
	for _, c := range []struct{ open, needs string }{
		{`when = data.probe.x.out == "old"`, "first"},
		{`when = data.probe.x.out == "old"`, "first/inner"},
		{`for_each = toset([data.probe.x.out])`, `first["a"]`},
	} {
		scroll := func(needs string) string {
			return "data \"probe\" \"x\" {}\n" + useModule("first", c.open) + useModule("second", fmt.Sprintf("needs = [%q]", needs))
		}
		const module = "scroll \"inner\" {\njob \"j\" {}\n}\n"
		_, err := loadWithModule(t, scroll(c.needs), module, withData)
		wantMistake(t, err, "")
		_, err = loadWithModule(t, scroll("firstly"), module, withData)
		wantMistake(t, err, `There is no scroll "firstly"`)

		s, err := loadWithModule(t, scroll(c.needs), module, withData, unreadable)
		if err != nil {
			t.Fatal(err)
		}
		if last := s.Leaves[len(s.Leaves)-1]; !slices.Equal(last.Needs, []string{"first"}) {
			t.Errorf("with %s, %s needs %q", c.open, last.Path, last.Needs)
		}
	}
}
