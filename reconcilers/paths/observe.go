package paths

import (
	"bytes"
	"errors"
	"io"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/paths/internal/edit"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/state"
)

// observe reads the current state of the path into t.now. It loads a large file's content only if edits need it.
func (t *turn) observe() error {
	if n, ok := host.NodeIn(t.Foreseen); ok {
		t.now = n
		return errors.Join(t.moveAside(), t.recall())
	}
	if err := t.refuseLargeFile(); err != nil {
		return err
	}
	keep := int64(host.InlineSize)
	if t.hasEdits() {
		keep = host.MaxEditSize
	}
	n, err := t.lookAgain(keep)
	t.now = n
	if err == nil {
		err = t.moveAside()
	}
	return err
}

// recall loads the content that the file will have after the run's earlier changes, if edits need it.
func (t *turn) recall() error {
	canLoad := t.now.Type == host.File && t.now.Data == nil && t.now.Size <= host.MaxEditSize
	if !t.hasEdits() || !canLoad {
		return nil
	}
	data, err := readContent(t.w, t.Resource, t.now)
	t.now.Data = data
	return err
}

// isLoadedFile reports whether n is a file whose content is in memory.
func isLoadedFile(n *host.Node) bool { return n.Type == host.File && n.Data != nil }

func isFileOrAbsent(typ host.Type) bool { return typ == host.File || typ == host.Absent }

// readContent returns the content of a file that is small enough to be edited.
func readContent(w *port.World, path string, n host.Node) ([]byte, error) {
	if n.Data != nil {
		return n.Data, nil
	}
	src, err := swap.Open(n, w.Blobs)
	if err != nil {
		return nil, host.Wrap(err, "read", path)
	}
	defer src.Close()
	data, err := io.ReadAll(src)
	return host.NonNil(data), host.Wrap(err, "read", path)
}

// findBeneath computes t.bare, the current state without golem's edits, and t.beneath, the state that undoing all glyphs
// on the path would leave.
func (t *turn) findBeneath() {
	t.bare = t.now
	if len(t.surface.edits) > 0 && t.now.Type != host.File {
		_, t.peels = t.peelAll(nil, t.surface.peelOne) // collect the lines that the edits had replaced, for a backup
	}
	if len(t.surface.edits) > 0 && t.now.Type == host.File && t.now.Data != nil {
		var content []byte
		content, t.peels = t.peeled()
		if !bytes.Equal(content, t.now.Data) {
			t.bare = host.WithContent(t.now, content)
			t.bare.Mtime = 0 // the modification time of this content is unknown,
			if t.bare.Hash == t.surface.found.Hash {
				t.bare.Mtime = t.surface.found.Mtime // unless it is the original
			}
		}
	}
	t.initialAsBase()
	partComesOff := t.surface.part != nil && (t.surface.part.Changed || t.part != nil)
	if partComesOff && !t.losesInitial() && t.bare.Type == host.File {
		t.bare = t.surface.inPart.off(t.bare)
	}
	t.made = t.surface.made
	switch {
	case t.surface.base != nil && (t.surface.base.Changed || t.base != nil):
		t.beneath = t.surface.under
	case t.surface.base != nil:
		t.beneath, t.made = t.bare, false // the glyph that is being undone never changed the path
	case t.inherits():
		t.beneath = host.Nothing()
	case t.orphan.Type == host.File && t.bare.Type == host.File && t.bare.Hash == t.orphan.Hash:
		t.beneath = t.surface.found // the file's package was removed; only the edits kept the file
	default:
		t.beneath = t.withProvenance(t.bare)
		if t.surface.made && t.bare.Type == host.File && t.bare.Size == 0 {
			t.beneath = host.Nothing()
		}
	}
	t.recordAside()
	wasDeleted := t.surface.record != nil && t.surface.found.Type == host.File && t.now.Type == host.Absent
	if t.beneath.Type == host.Absent && wasDeleted {
		t.made = true // somebody deleted the file, and the edits recreate it
	}
}

// holds reports whether the path already satisfies all its glyphs. They must be unchanged since the last apply.
func (t *turn) holds() bool {
	if !t.partHolds() {
		return false
	}
	if t.base == nil {
		if len(t.edits) == 0 {
			return true
		}
		if t.now.Type != host.Absent && (t.now.Type != host.File || t.now.Data == nil) {
			return false
		}
		if left := t.left(); t.now.Type == host.File && left.Type == host.File && left.Hash == t.now.Hash {
			// The file is as golem left it, so do not look for each edit's text. A block with another edit inside it would wrongly
			// appear changed.
			return !slices.ContainsFunc(t.edits, func(l state.Layer) bool { return t.misread(l) != "" })
		}
		for _, layer := range t.edits {
			if !t.editHolds(kindOf(layer.Glyph), edit.AsPut(&layer)) {
				return false
			}
		}
		return true
	}
	if err := t.makeBase(); err != nil {
		return false
	}
	if len(t.edits) == 0 {
		return host.Differs(t.now, t.want) == ""
	}
	if err := t.putEdits(); err != nil {
		return false
	}
	return host.Differs(t.now, t.want) == ""
}
