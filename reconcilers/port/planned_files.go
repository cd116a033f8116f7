package port

import (
	"io"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/scrolls"
)

// PlannedFiles reads files as the changes planned so far leave them. It follows links, and takes an unreadable file for an empty
// one, so it must not guard a removal.
type PlannedFiles struct{ *World }

// Real returns a path without its links.
func (f PlannedFiles) Real(p string) string {
	if at, err := f.Resolve(p, true); err == nil {
		return at.Real
	}
	return p
}

// Read returns a file's text.
func (f PlannedFiles) Read(p string) string {
	p = f.Real(p)
	next, isPlanned := f.Planned(p)
	switch {
	case !isPlanned && f.parentIsGone(p), isPlanned && next.Type != host.File, next.Size > host.MaxEditSize:
		return ""
	case next.Data != nil:
		return string(next.Data)
	case isPlanned && next.Local+next.Blob != "":
		if src, err := replace.Open(next, f.Blobs); err == nil {
			defer src.Close()
			text, _ := io.ReadAll(src) // the apply reports a source that it cannot read
			return string(text)
		}
	}
	text := ReadOrEmpty(f.Host, p)
	if isDownload := next.Hash != "" && next.Hash != host.FileNode([]byte(text)).Hash; isDownload {
		return ""
	}
	return text
}

// Glob returns the paths that match a pattern in their last part, sorted.
func (f PlannedFiles) Glob(pattern string) (found []string) {
	dir, wanted := path.Split(pattern)
	real := f.Real(path.Clean(dir))
	names, _ := f.Names(real) // a missing directory has no files
	for p, n := range f.Overlay {
		if up, name := host.Split(p); up == real && n.Type != host.Absent {
			names = append(names, name)
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if isMatch, _ := path.Match(wanted, name); isMatch { // a bad pattern matches nothing
			found = append(found, dir+name)
		}
	}
	return found
}

// CommandMentions reports whether a command of the scroll has one of some words. No plan knows what that command changes.
func (w *World) CommandMentions(words ...string) bool {
	return slices.ContainsFunc(w.Glyphs, func(g *scrolls.Glyph) bool {
		run := strings.Join(Strings(g.Attrs, "run"), " ")
		return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(run, word) })
	})
}
