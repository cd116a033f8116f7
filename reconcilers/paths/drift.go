package paths

import (
	"golem/reconcilers/host"
	"golem/reconcilers/paths/internal/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// This file undoes a file's edits in memory so that a change by hand never becomes the original (ADR 0170).

// peelOne undoes the recorded edit with index i in content, from which the newer edits are already undone.
func (t *turn) peelOne(i int, content []byte) port.PeelResult {
	return t.peelWith((*edit.Drift).Peel, i, content)
}

// peelWith undoes the recorded edit with index i in content. It calls the given method if the edit may have drifted.
func (t *turn) peelWith(peel func(*edit.Drift, int, []byte) port.PeelResult, i int, content []byte) port.PeelResult {
	layer := &t.surface.edits[i]
	if isLater(layer) || !t.editsHoldOriginal() {
		return t.surface.peelOne(i, content)
	}
	if t.left().Hash == t.now.Hash {
		return edit.Peel(layer, content, t.purpose(layer))
	}
	if _, isIntact := t.lines.Only(layer.Glyph, t.now.Data); isIntact {
		return t.surface.peelOne(i, content)
	}
	if t.purpose(layer) == edit.ForRemoval { // without a repair, a changed line is somebody else's, and stays
		return edit.Peel(layer, content, edit.ForRemoval)
	}
	if t.drift == nil {
		t.drift = &edit.Drift{Edits: t.surface.edits, Original: t.readOriginal}
	}
	return peel(t.drift, i, content)
}

// editsHoldOriginal reports whether an undo restores the file from the undo data of its edits. A declared file has its own
// copy of the original. A file that was missing after golem's last change is all somebody else's.
func (t *turn) editsHoldOriginal() bool { return t.surface.base == nil && t.left().Type == host.File }

// purpose returns whether a recorded edit is applied again, or leaves the file in this run.
func (t *turn) purpose(layer *state.Layer) edit.Purpose {
	if t.redeclared == nil {
		t.redeclared = map[scrolls.Key]bool{}
		for _, g := range t.Set {
			t.redeclared[g.Key], t.redeclared[g.MovedFrom] = true, true
		}
	}
	staysDeclared := t.Drop[layer.Key] == nil && t.w.InForce(layer.Key) != nil
	if staysDeclared || t.redeclared[layer.Key] {
		return edit.ForRepair
	}
	return edit.ForRemoval
}

// readOriginal returns the file's content from before golem's first change, or nil if the journal has none. It leaves an
// error in t.originalErr.
func (t *turn) readOriginal() (content []byte) {
	found := t.surface.found
	if found.Type == host.File && found.Blob != "" && found.Size <= host.MaxEditSize {
		content, t.originalErr = readContent(t.w, t.Resource, found)
	}
	return content
}

// markStrays records which of the lines that a reapplied edit replaces were added by hand, and schedules their backup.
func (t *turn) markStrays(layer *state.Layer) {
	if !edit.ReplacesAll(layer) || !t.editsHoldOriginal() || t.today.Follows() {
		return
	}
	at := t.wasAt(layer.Glyph)
	if at < 0 || t.base != nil || t.purpose(&t.surface.edits[at]) == edit.ForRemoval {
		return
	}
	if strays := edit.MarkStrays(&t.surface.edits[at], layer, t.now.Data); len(strays) > 0 {
		if t.strays == nil {
			t.strays = map[scrolls.Key][]byte{}
		}
		t.strays[layer.Key] = strays
	}
}

// editDriftText describes a manual change to an edit's text.
func (t *turn) editDriftText(g *scrolls.Glyph) string {
	off := t.peelOf(g.Key)
	hasRemains := off.Tail >= 0 || len(off.Lost) > 0
	hasOtherOriginal := !t.editsHoldOriginal() || t.today.Follows() // the edit may then replace a text that it did not before
	replacesText := len(t.strays[g.Key]) > 0 || (hasOtherOriginal && !t.summary(g).Adds)
	if hasRemains || replacesText || edit.OnlyRemoves(g) {
		return "changed by hand"
	}
	return "removed by hand"
}
