package file

import (
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/scrolls"
)

// desired is the builder's result: the path as the scrolls declare it.
type desired struct {
	stack // the layers after the change, with their undo data

	withoutEdits host.Node // the declared file, directory or link, or else the original
	final        host.Node // withoutEdits with all edits, and with a separately declared mode and owner

	made bool // the file was missing, and golem creates or has created it to add a line or another edit
	// awaitsFile is true if the file is missing while planning, but an earlier step may create it.
	awaitsFile bool
	// initial records the content that golem writes or wrote for overwrite = false; nil for none.
	initial *initialContent
	// writesInitial is true if this change creates a missing file with overwrite = false.
	writesInitial bool
	// revalued is the file's content with changed YAML values overwritten directly. It is nil if golem takes the normal
	// way, and undoes and reapplies its edits.
	revalued *revaluation
	diffs    map[scrolls.Key]string // the diffs of edits, for the plan
	// strays has the lines that somebody added, and that an edit with on_many = "all" now replaces.
	strays map[scrolls.Key][]byte

	is index // a cache that finds an edit by key
}

// spelled returns an edit's glyph with the formatting that golem chose when it applied the edit.
func (d *desired) spelled(g *scrolls.Glyph) *scrolls.Glyph {
	if i := d.is.of(g.Key, d.edits); i >= 0 {
		return edit.AsPut(&d.edits[i])
	}
	return g
}

// summary describes the effect of applying an edit, like "replaces 1 line".
func (d *desired) summary(g *scrolls.Glyph) edit.Summary {
	if i := d.is.of(g.Key, d.edits); i >= 0 {
		return edit.Summarize(g, d.edits[i].Inverse)
	}
	return edit.Summary{Adds: true}
}
