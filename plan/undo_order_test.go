package plan

import (
	"slices"
	"testing"

	"golem/reconcilers/port"
	"golem/scrolls"
)

func TestACommandIsUndoneAfterItsTriggerFilesAndBeforeItsDependencies(t *testing.T) {
	derives := func(undo ...any) Undo {
		return Undo{Sort: "command", Glyphs: []*scrolls.Glyph{{Kind: "command", Key: "command:d", Attrs: scrolls.Attrs{
			"undo": undo, "triggered_by": []any{"file:/certs/*"},
		}}}}
	}
	undos := map[string]Undo{
		"derives": derives("update", "--fresh"), "names": derives("/certs/a", "drop"), "none": derives(),
		"a":      {port.PathSort, "/certs/a", []*scrolls.Glyph{{Kind: "file", Key: "file:/certs/a"}}},
		"b":      {port.PathSort, "/certs/b", []*scrolls.Glyph{{Kind: "file", Key: "file:/certs/b"}}},
		"linked": {port.PathSort, "/disk/tls/a", []*scrolls.Glyph{{Kind: "file", Key: "file:/certs/a", Attrs: scrolls.Attrs{"path": "/certs/a"}}}},
		"c":      {port.PathSort, "/etc/c", []*scrolls.Glyph{{Kind: "file", Key: "file:/etc/c"}}},
		"p":      {port.PackageSort, "p", []*scrolls.Glyph{{Kind: "apt", Key: "apt:p"}}},
		"u":      {"user", "u", []*scrolls.Glyph{{Kind: "user", Key: "user:u"}}},
	}
	for _, c := range []struct{ all, want []string }{
		{[]string{"derives", "a", "c"}, []string{"a", "derives", "c"}},
		{[]string{"p", "derives", "p", "b", "u", "c", "a", "p"}, []string{"p", "b", "c", "a", "derives", "p", "u", "p"}},
		{[]string{"derives", "c", "p"}, []string{"derives", "c", "p"}},
		{[]string{"names", "b", "a"}, []string{"names", "b", "a"}},
		{[]string{"names", "linked"}, []string{"names", "linked"}},
		{[]string{"none", "a"}, []string{"none", "a"}},
		{[]string{"a", "derives"}, []string{"a", "derives"}},
	} {
		if got := SortUndos(c.all, func(name string) Undo { return undos[name] }); !slices.Equal(got, c.want) {
			t.Errorf("%q is sorted as %q, not %q", c.all, got, c.want)
		}
	}
}
