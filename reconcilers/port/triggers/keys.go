package triggers

import (
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// contentChanges write the bytes of files, or the targets of links.
var contentChanges = []port.PathChange{port.WritesFile, port.WritesLink, port.EditsFile, port.WritesTree}

// WritesContent reports whether glyphs of a kind write the bytes of files, or the targets of links, at the path in their key.
func WritesContent(kind string) bool {
	return slices.Contains(contentChanges, port.TraitsOf(kind).Path.Change)
}

// KindsWritingContent returns the names of the kinds for which WritesContent holds.
func KindsWritingContent() []string { return port.KindsWith(contentChanges...) }

// PathOf returns the path that the glyph with this key declares, or "".
func PathOf(key scrolls.Key) string {
	kind, identity, _ := strings.Cut(string(key), ":")
	switch own := port.TraitsOf(kind).Path; {
	case own.File != "":
		return own.File
	case own.Change == port.NoPath || !IsPath(identity):
		return ""
	}
	first, _, _ := strings.Cut(identity, ":")
	return scrolls.Key(first).Typed()
}

// WritesOneFile reports whether glyphs of a kind write or edit a single file.
func WritesOneFile(kind string) bool {
	change := port.TraitsOf(kind).Path.Change
	return change == port.WritesFile || change == port.EditsFile
}

// EntryFor returns the entry to write in a trigger for a glyph: its path if it has one, and else its key's shortest spelling.
func EntryFor(key scrolls.Key) string {
	if p := PathOf(key); p != "" && !port.IsPattern(p) {
		return p
	}
	spellings := port.Spellings(key)
	return spellings[len(spellings)-1]
}

// hasTree reports whether the key shows that its glyph may change paths beneath its own.
func hasTree(key scrolls.Key) bool { return port.TraitsOf(key.Kind()).Path.HasTree(key, nil) }

// mayChangeTree reports whether the old or the new glyph of a step may change paths beneath its own.
func mayChangeTree(part state.StepGlyph) bool {
	reachesDown := func(g *scrolls.Glyph) bool { return g != nil && port.TraitsOf(g.Kind).Path.HasTree(part.Key, g.Attrs) }
	return hasTree(part.Key) || reachesDown(part.Old) || reachesDown(part.New)
}
