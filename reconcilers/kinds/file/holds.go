package file

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/kinds/file/formats"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// holds reports whether the path already satisfies all its glyphs. They must be unchanged since the last apply.
func holds(seen *observed) bool {
	if !seen.partHolds() {
		return false
	}
	if seen.base == nil {
		return seen.editsHold()
	}
	trial := newBuilder(seen)
	if trial.makeBase() != nil || trial.putEdits() != nil {
		return false // build reports the error
	}
	return host.Differs(seen.current, trial.want.final) == ""
}

// editsHold reports whether a file whose content no glyph declares has all its edits.
func (o *observed) editsHold() bool {
	if len(o.edits) == 0 {
		return true
	}
	if o.current.Type != host.Absent && !isLoadedFile(&o.current) {
		return false
	}
	if left := &o.recorded.lastApplied; o.current.Type == host.File && left.Type == host.File && left.Hash == o.current.Hash {
		// The file is as golem left it, so do not look for each edit's text. A block with another edit inside it would wrongly
		// appear changed.
		return !slices.ContainsFunc(o.edits, func(l state.Layer) bool { return o.misread(l) != "" })
	}
	for _, layer := range o.edits {
		if !o.editHolds(kindOf(layer.Glyph), edit.AsPut(&layer)) {
			return false
		}
	}
	return true
}

// partHolds reports whether the file has the mode, owner and group that o.part declares.
func (o *observed) partHolds() bool {
	if o.part == nil {
		return true
	}
	if o.current.Type != host.File {
		return o.acceptsLink(o.current)
	}
	want := o.current
	if mode, ok := place.ModeOf(o.part.Glyph.Attrs); ok {
		want.Mode = mode
	}
	if err := place.SetOwner(o.w, &want, o.part.Glyph); err != nil {
		return false
	}
	return host.MetaDiffers(o.current, o.w.Host.EvenOut(o.Resource, want, o.current)) == ""
}

// editHolds reports whether the current content satisfies the edit.
func (o *observed) editHolds(kind *port.Kind, g *scrolls.Glyph) bool {
	_, there := o.peeler.lines.Only(g, o.current.Data)
	return there || kind.Edit.Holds(g, o.current.Data)
}

// misread detects an entry that an older golem wrote in a way that the file's program parses as a different value. It
// returns an explanation, or "".
func (o *observed) misread(l state.Layer) string {
	isAsLeft := o.current.Type == host.File && o.current.Hash == o.recorded.lastApplied.Hash
	isOlderEntry := l.Glyph.Kind == EntryKind.Name && formats.IsLegacy(l.Inverse)
	if !isOlderEntry || !l.Changed || !isAsLeft {
		return ""
	}
	format := edit.FormatOf(l.Glyph.Attrs)
	if format != "ini" && format != "env" && format != "keyword" {
		return ""
	}
	return formats.Misread(format, o.current.Data, edit.EntrySetting(edit.AsPut(&l).Attrs), l.Inverse)
}
