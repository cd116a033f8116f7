package enginetest

import (
	"strings"
	"testing"

	"golem/scrolls"
)

func TestADefaultIsBlamedOnlyForKeysThatItsDataCouldDeclare(t *testing.T) {
	const data = "data \"file\" \"d\" {\npath = \"/missing\"\ndefault = \"\"\n}\n" +
		"locals { names = toset(compact(split(\" \", data.file.d.content))) }\n"
	each := block("file", "each", "for_each = local.names", `path = "/sites/${each.key}"`, `content = ""`)
	for _, c := range []struct{ rule, scroll, blamed, others string }{
		{"for_each", in("a", each), "a file:/sites/x", "a file:/etc/x,a link:/sites/x,b file:/sites/x"},
		{"when", in("a", file("/on", "", `when = data.file.d.content != ""`)), "a file:/on", "a file:/off"},
		{"a path", in("a", block("file", "f", `path = "/etc/v${data.file.d.content}"`, `content = ""`)), "a file:/etc/v2", "a file:/opt/v2"},
		{"a scroll block", in("a", "for_each = local.names\n", file("/x", "")), `a["x"] file:/x`, "ab file:/x"},
		{"only content", in("a", block("file", "/x", "content = data.file.d.content")), "", "a file:/y"},
		{"no use", in("a", file("/x", "")), "", "a file:/y"},
		{
			"another data block", "data \"file\" \"e\" {\npath = \"/m${data.file.d.content}\"\ndefault = \"\"\n}\n" +
				in("a", file("/on", "", `when = data.file.e.content != ""`)), "a file:/on", "a file:/off",
		},
	} {
		t.Run(c.rule, func(t *testing.T) {
			s := newTree(t).load(data + c.scroll)
			for list, want := range map[string]bool{c.blamed: true, c.others: false} {
				for one := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
					leaf, key, _ := strings.Cut(one, " ")
					if names := s.DefaultsBehind(leaf, scrolls.Key(key)); (names != nil) != want {
						t.Errorf("for %s, it blames %q", one, names)
					}
				}
			}
		})
	}
}
