package triggers

import (
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

var (
	// ContentKinds write the bytes of files, or the targets of links.
	ContentKinds = []string{"file", "link", "line", "region", "entry", "archive", "git"}
	// EditKinds change a part of a file.
	EditKinds = []string{"line", "region", "entry"}
	// treeKinds may change anything beneath their path.
	treeKinds = []string{"archive", "git", "mount"}
)

// PathOf returns the path that the glyph with this key declares, or "".
func PathOf(key scrolls.Key) string {
	kind, identity, _ := strings.Cut(string(key), ":")
	switch {
	case kind == "fstab":
		return host.Fstab
	case kind == "command" || !IsPath(identity): // a command's name is free text
		return ""
	}
	first, _, _ := strings.Cut(identity, ":")
	return scrolls.Key(first).Typed()
}

// WritesOneFile reports whether glyphs of a kind write or edit a single file.
func WritesOneFile(kind string) bool { return kind == "file" || slices.Contains(EditKinds, kind) }

// EntryFor returns the entry to write in a trigger for a glyph: its path if it has one, and else its key's shortest spelling.
func EntryFor(key scrolls.Key) string {
	if p := PathOf(key); p != "" && !port.IsPattern(p) {
		return p
	}
	spellings := port.Spellings(key)
	return spellings[len(spellings)-1]
}

// hasTree reports whether the key shows that its glyph may change paths beneath its own.
func hasTree(key scrolls.Key) bool {
	kind := key.Kind()
	return slices.Contains(treeKinds, kind) || (kind == "directory" && strings.HasSuffix(string(key), ":recursive"))
}

// changesTree is hasTree for a step's glyph, whose arguments are known.
func changesTree(part state.StepGlyph) bool {
	reachesDown := func(g *scrolls.Glyph) bool {
		if g == nil {
			return false
		}
		return (g.Kind == "access" && g.Attrs["recursive"] == true) || (g.Kind == "directory" && port.Absent(g.Attrs))
	}
	return hasTree(part.Key) || reachesDown(part.Old) || reachesDown(part.New)
}
