package paths

import (
	"maps"
	"os"
	"path/filepath"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/system/listing"
	"golem/reconcilers/paths/internal/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// visible returns a diff of the path without the lines that a plan must not show.
func (t *turn) visible(diff string) string {
	if diff == "" {
		return ""
	}
	return t.lineFilter().Apply(diff)
}

// lineFilter returns the filter for the path's diffs. Call it only after the turn has computed the wanted content.
func (t *turn) lineFilter() *listing.Filter {
	if t.filter != nil {
		return t.filter
	}
	now, unedited, want := t.now.Data, t.withLoadedContent(t.unedited).Data, t.want.Data
	writesOwnText := t.writesOnlyOwnText()
	mayHaveHostLines := t.now.Type != host.Absent || !writesOwnText
	isProtected := mayHaveHostLines && listing.IsProtected(t.w, t.Resource, t.now, t.want)
	t.filter = listing.NewFilter(isProtected, now, unedited, want)
	if !isProtected {
		return t.filter
	}
	if writesOwnText {
		t.filter.Allow(unedited)
		t.filter.Allow(want)
	}
	if t.isAsDeclaredWhole() || !listing.IsProtected(t.w, t.Resource, t.now) {
		t.filter.Allow(now)
	}
	if old := t.surface.base; old != nil {
		t.filter.Allow([]byte(argumentsOf(old.Glyph.Attrs).content))
		if t.base == nil && !listing.IsProtected(t.w, t.Resource, t.beneath) { // everybody could read the original
			t.filter.Allow(t.withLoadedContent(t.beneath).Data)
		}
	}
	for _, g := range slices.AppendSeq(slices.Clone(t.Set), maps.Values(t.Drop)) {
		t.allowEdit(t.spelled(g))
		if at := t.wasAt(g); at >= 0 {
			t.allowEdit(edit.AsPut(&t.surface.edits[at]))
		}
	}
	return t.filter
}

// writesOnlyOwnText reports whether all of the wanted content comes from the scroll, and none from the host.
func (t *turn) writesOnlyOwnText() bool {
	if t.base != nil {
		return !copiesPrivateFile(t.base.Glyph)
	}
	isCreatedByEdits := t.now.Type == host.Absent && t.unedited.Size == 0
	return isCreatedByEdits || (t.writesInitial && !copiesPrivateFile(t.part.Glyph))
}

// copiesPrivateFile reports whether a glyph's source is the absolute path of a file that others may not read. Such a
// file is the host's, and no part of the scroll.
func copiesPrivateFile(g *scrolls.Glyph) bool {
	source := port.Str(port.Object(g.Attrs, "source"), "path")
	if !filepath.IsAbs(source) {
		return false
	}
	const othersMayRead, othersMayEnter = 0o004, 0o001
	isClosed := func(dir string) bool { return lacksPermission(dir, othersMayEnter) }
	resolved, err := filepath.EvalSymlinks(source) // a source is read from this machine, even with --root
	return err != nil || lacksPermission(resolved, othersMayRead) || slices.ContainsFunc(host.Ancestors(resolved), isClosed)
}

// lacksPermission reports whether the mode of a path on this machine lacks a bit, or cannot be read.
func lacksPermission(path string, bit os.FileMode) bool {
	info, err := os.Stat(path)
	return err != nil || info.Mode()&bit == 0
}

// isAsDeclaredWhole reports whether golem wrote the whole file from the scroll, and nobody has changed it since.
func (t *turn) isAsDeclaredWhole() bool {
	return t.surface.base != nil && t.now.SameContent(t.left()) && !copiesPrivateFile(t.surface.base.Glyph)
}

// allowEdit lets the filter show the lines that an edit declares. It ignores other glyphs.
func (t *turn) allowEdit(g *scrolls.Glyph) {
	kind := kindOf(g)
	if !isEdit(kind) {
		return
	}
	t.filter.Allow([]byte(port.Str(g.Attrs, "line")))
	if put, err := kind.Edit.Put(g, []byte{}, -1); err == nil { // without this text, the edit's lines are only counted
		t.filter.Allow(put.Content)
	}
}

// diffContext returns the number of context lines in an edit's diff. It returns 0 for a protected file that may contain
// text that golem did not write, because those lines would be hidden anyway.
func (t *turn) diffContext() int {
	if t.now.Type == host.File && !t.isAsDeclaredWhole() && listing.IsProtected(t.w, t.Resource, t.now) {
		return 0
	}
	return port.DiffContext
}
