package file

import (
	"testing"

	"golem/scrolls"
)

// The ids of what could be declared before lines had more arguments: if one changes, every
// host that has such a glyph is told of a replace.
func TestHashesOfPlainGlyphsStayTheSameAcrossReleases(t *testing.T) {
	for want, g := range map[scrolls.ContentID]*scrolls.Glyph{
		"48e3386c754f87fb344eae2fb3c1046b6ff02bfdb5676e86d53692b2d7611f32": {Kind: "line", Attrs: scrolls.Attrs{"path": "/etc/hosts", "line": "10.0.0.5 db.internal"}},
		"f978b1cfdd8c3fb665161e0a4504141477fcd577379f75eb5ec6ce099c5cd111": {Kind: "line", Attrs: scrolls.Attrs{"path": "/etc/ssh/sshd_config", "line": `a.b*[c]$ \ é`}},
		"63d094e2b4329bfcb4f6b7ce3faf0141de746040c40883ed5611fb21840aa99e": {Kind: "file", Attrs: scrolls.Attrs{"path": "/etc/motd", "content": "hello\n", "mode": "644", "owner": "root"}},
		"7e34e3691fa3ede262c2200d00e681ca5c2c2807d2af345d54215f36f00de652": {Kind: "file", Attrs: scrolls.Attrs{"path": "/etc/motd", "content": ""}},
	} {
		if got := cid(g); got != want {
			t.Errorf("%s %v: %s, want %s", g.Kind, g.Attrs, got, want)
		}
		g.Attrs["validate"] = []any{"true", "%s"}
		if got := cid(g); got != want {
			t.Errorf("%s: a validate command changes the content id", g.Kind)
		}
		if g.Kind != "file" {
			continue
		}
		for _, overwrite := range []bool{true, false} {
			g.Attrs["overwrite"] = overwrite
			if same := cid(g) == want; same != overwrite {
				t.Errorf("with overwrite = %v, the content id stays: %v", overwrite, same)
			}
		}
	}
}

func TestSettingRecursiveToFalseDoesNotChangeADirectoryGlyphsHash(t *testing.T) {
	const want = "ce03145c0fd7e5abebb9f872fdabe0f38f421ab3be987162970aa6737e020edf"
	for _, more := range []scrolls.Attrs{{}, {"recursive": false}, {"recursive": true}} {
		more["path"], more["mode"], more["owner"] = "/srv/www", "750", "www-data"
		if got := cid(&scrolls.Glyph{Kind: "directory", Attrs: more}); (got == want) == (more["recursive"] == true) {
			t.Errorf("%v: %s", more, got)
		}
	}
}
