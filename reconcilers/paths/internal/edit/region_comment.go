package edit

import (
	"encoding/json"
	"maps"
	"path"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// commentNames holds the comment signs of files that are known by their whole name.
var commentNames = map[string]string{
	"php.ini": ";", ".vimrc": `"`, "vimrc": `"`, "vimrc.local": `"`, ".xdefaults": "!", ".xresources": "!",
	".emacs": ";", ".gvimrc": `"`, ".exrc": `"`, "named.conf": "//",
}

// commentTypes holds the comment signs of files by their extension; "" for files without comments. All other
// files have "#", like nearly everything in /etc.
var commentTypes = map[string]string{
	"json": "", "csv": "", "tsv": "",
	"jsonc": "//", "json5": "//", "js": "//", "mjs": "//", "cjs": "//", "ts": "//", "jsx": "//", "tsx": "//",
	"c": "//", "h": "//", "cc": "//", "cpp": "//", "hpp": "//", "cs": "//", "go": "//", "rs": "//", "java": "//",
	"kt": "//", "swift": "//", "scala": "//", "groovy": "//", "gradle": "//", "php": "//", "proto": "//", "scss": "//",
	"less": "//", "dart": "//", "zig": "//", "kdl": "//",
	"ini": ";", "zone": ";", "lisp": ";", "el": ";", "scm": ";", "clj": ";", "asm": ";", "reg": ";",
	"sql": "--", "lua": "--", "hs": "--", "adb": "--", "ads": "--", "vhd": "--",
	"tex": "%", "sty": "%", "erl": "%",
	"vim": `"`, "bat": "REM", "cmd": "REM", "m4": "dnl", "xresources": "!", "xdefaults": "!",
	"html": "<!-- -->", "htm": "<!-- -->", "xml": "<!-- -->", "svg": "<!-- -->", "xhtml": "<!-- -->", "xsl": "<!-- -->",
	"xsd": "<!-- -->", "plist": "<!-- -->", "md": "<!-- -->", "rss": "<!-- -->", "vue": "<!-- -->",
	"css": "/* */", "ml": "(* *)",
}

// commentStyle returns the comment sign of a file, by its name; "" if it can hold no comments.
func commentStyle(p string) string {
	name := strings.ToLower(path.Base(p))
	if style, ok := commentNames[name]; ok {
		return style
	}
	if style, ok := commentTypes[strings.TrimPrefix(path.Ext(name), ".")]; ok {
		return style
	}
	return "#"
}

// commentThen is where regionAsPut notes the comment sign that a golem chose. No scroll can write it.
const commentThen = "comment then"

// regionAsPut returns a region's glyph with the comment sign that the golem chose which put the block there. Another
// golem may choose another one for the file, and would not find the block.
func regionAsPut(g *scrolls.Glyph, inverse json.RawMessage) *scrolls.Glyph {
	var inv regionInverse
	if !choosesComment(g.Attrs) || json.Unmarshal(inverse, &inv) != nil || inv.Comment == "" || inv.Comment == commentOf(g.Attrs) {
		return g
	}
	was := *g
	was.Attrs = maps.Clone(g.Attrs)
	was.Attrs[commentThen] = inv.Comment
	return &was
}

// choosesComment reports whether golem chooses how a region's markers become comments.
func choosesComment(a scrolls.Attrs) bool {
	_, comment := a["comment"]
	return !comment && port.Str(a, "marker_begin") == ""
}

// commentOf returns how a line becomes a comment.
func commentOf(a scrolls.Attrs) string {
	for _, name := range []string{"comment", commentThen} {
		if style, ok := a[name].(string); ok {
			return style
		}
	}
	return commentStyle(port.Str(a, "path"))
}

// commentParts returns what a comment line begins and ends with.
func commentParts(a scrolls.Attrs) (first, last string) {
	style := commentOf(a)
	first, last, _ = strings.Cut(strings.Trim(style, " \t"), " ")
	return first, strings.Trim(last, " \t")
}
