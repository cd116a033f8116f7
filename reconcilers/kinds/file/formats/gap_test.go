package formats

import "testing"

func TestARemovedKeyReturnsToItsPositionAfterNearbyLinesWereEdited(t *testing.T) {
	for _, c := range []struct{ name, format, text, edited, want string }{
		{
			"comments changed on both sides", "json", "{\n// a\n\t\"old\": 1,\n\n\t/* b\n\t c */\n\t\"z\": 2\n}", "{\n// x\n// y\n\n\t/* b\n\t c */\n\t// d\n\t\"z\": 2\n}",
			"{\n// x\n// y\n\t\"old\": 1,\n\n\t/* b\n\t c */\n\t// d\n\t\"z\": 2\n}",
		},
		{
			"the member before is deleted", "json", "{\n\t\"a\": 1,\n\t\"b\": 1,\n\t\"old\": 1,\n\t\"z\": 2\n}", "{\n\t\"a\": 1,\n\t\"z\": 2\n}",
			"{\n\t\"a\": 1,\n\t\"old\": 1,\n\t\"z\": 2\n}",
		},
		{"both neighbours are deleted", "toml", "v = 2\nr = 1\nold = 1\nh = 1\n\n[log]\nl = 1\n", "v = 2\n\n[log]\nl = 1\n", "v = 2\nold = 1\n\n[log]\nl = 1\n"},
		{
			"the blank lines around it are deleted", "toml", "a = 1\n\n[b]\nk = 1\n\n[old]\nk = 1\n\n[c]\nk = 2\n", "a = 2\n\n[b]\nk = 1\n[c]\nk = 2\n# x\n",
			"a = 2\n\n[b]\nk = 1\n[old]\nk = 1\n[c]\nk = 2\n# x\n",
		},
		{"the first line, and the next is deleted", "keyword", "old 22\nUsePAM yes\nHostKey /a\n", "# x\nNew 1\nHostKey /a\n", "old 22\n# x\nNew 1\nHostKey /a\n"},
		{"a key among the comments below", "yaml", "old: 1\n# a\n# b\nz: 1\n", "# a\nnew: 1\n# b\nz: 1\n", "old: 1\n# a\nnew: 1\n# b\nz: 1\n"},
		{"the first key, and the next is deleted", "yaml", "# a\nold: 1\nz: 1\n", "# a\nnew: 1\n", "# a\nold: 1\nnew: 1\n"},
		{"only comments are left", "yaml", "# a\nold: 1\nz: 1\n# b\n", "# a\n# b\n", "# a\nold: 1\n# b\n"},
	} {
		t.Run(c.format+"/"+c.name, func(t *testing.T) {
			f, w := Formats[c.format], Wish{Steps: steps("old"), Absent: true}
			_, receipt := putLaws(t, f, []byte(c.text), w)
			if got := f.Peel([]byte(c.edited), w, receipt); string(got) != c.want {
				t.Fatalf("got\n%s\nwant\n%s", got, c.want)
			}
		})
	}
}
