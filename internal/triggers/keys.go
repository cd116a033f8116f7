package triggers

import (
	"slices"
	"strings"

	"golem/internal/traits"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// contentChanges write the bytes of files, or the targets of links.
var contentChanges = []traits.Change{traits.WritesFile, traits.WritesLink, traits.EditsFile, traits.WritesTree}

// WritesContent reports whether glyphs of a kind write the bytes of files, or the targets of links, at the path in their key.
func WritesContent(kind string) bool {
	return slices.Contains(contentChanges, traits.Of(kind).Path.Change)
}

// KindsWritingContent returns the names of the kinds for which WritesContent holds.
func KindsWritingContent() []string { return traits.KindsWith(contentChanges...) }

// PathOf returns the path that the glyph with this key declares, or "".
func PathOf(key scrolls.Key) string {
	kind, identity, _ := strings.Cut(string(key), ":")
	switch own := traits.Of(kind).Path; {
	case own.File != "":
		return own.File
	case own.Change == traits.NoPath || !IsPath(identity):
		return ""
	}
	first, _, _ := strings.Cut(identity, ":")
	return scrolls.Key(first).Typed()
}

// WritesOneFile reports whether glyphs of a kind write or edit a single file.
func WritesOneFile(kind string) bool {
	change := traits.Of(kind).Path.Change
	return change == traits.WritesFile || change == traits.EditsFile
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
func hasTree(key scrolls.Key) bool { return traits.Of(key.Kind()).Path.HasTree(key, nil) }

// mayChangeTree reports whether the old or the new glyph of a step may change paths beneath its own.
func mayChangeTree(part state.StepGlyph) bool {
	reachesDown := func(g *scrolls.Glyph) bool { return g != nil && traits.Of(g.Kind).Path.HasTree(part.Key, g.Attrs) }
	return hasTree(part.Key) || reachesDown(part.Old) || reachesDown(part.New)
}
