package edit

import (
	"encoding/json"
	"maps"
	"path"
	"strings"

	"golem/scrolls"
)

// commentNames maps well-known file names to their comment syntax.
var commentNames = map[string]string{
	"php.ini": ";", ".vimrc": `"`, "vimrc": `"`, "vimrc.local": `"`, ".xdefaults": "!", ".xresources": "!",
	".emacs": ";", ".gvimrc": `"`, ".exrc": `"`, "named.conf": "//",
}

// CommentTypes maps file extensions to their comment syntax, or to "" for formats without comments. All other files use
// "#", like nearly everything in /etc.
var CommentTypes = map[string]string{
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

// commentStyle returns the comment syntax for a file name, or "" if the format has no comments.
func commentStyle(p string) string {
	name := strings.ToLower(path.Base(p))
	if style, ok := commentNames[name]; ok {
		return style
	}
	if style, ok := CommentTypes[strings.TrimPrefix(path.Ext(name), ".")]; ok {
		return style
	}
	return "#"
}

// commentThen is the internal argument in which regionAsPut passes on the recorded comment syntax. Scrolls cannot set it.
const commentThen = "comment then"

// regionAsPut returns a region's glyph with the comment syntax that was used to write the block. Another version of
// golem may choose a different syntax for the file, and would not find the markers.
func regionAsPut(g *scrolls.Glyph, inverse json.RawMessage) *scrolls.Glyph {
	var inv regionInverse
	args := regionArgumentsOf(g.Attrs)
	isRecorded := choosesComment(args) && json.Unmarshal(inverse, &inv) == nil && inv.Comment != ""
	if !isRecorded || inv.Comment == commentOf(args) {
		return g
	}
	was := *g
	was.Attrs = maps.Clone(g.Attrs)
	was.Attrs[commentThen] = inv.Comment
	return &was
}

// choosesComment reports whether golem chooses the comment syntax, because the region declares neither comment nor markers.
func choosesComment(args regionArguments) bool { return !args.hasComment && args.markerBegin == "" }

// commentOf returns the comment syntax of a region's markers: as declared, or as recorded, or as the file name implies.
func commentOf(args regionArguments) string {
	switch {
	case args.hasComment:
		return args.comment
	case args.recordedComment != "":
		return args.recordedComment
	}
	return commentStyle(args.path)
}

// commentParts returns the opening and closing delimiters of a comment, like "<!--" and "-->".
func commentParts(args regionArguments) (first, last string) {
	style := commentOf(args)
	first, last, _ = strings.Cut(strings.Trim(style, " \t"), " ")
	return first, strings.Trim(last, " \t")
}
