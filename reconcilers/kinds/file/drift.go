package file

import (
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A peeler undoes a file's recorded edits in memory, so that a change by hand never becomes the original (docs/design/files.md).
type peeler struct {
	request
	recorded *surface
	current  *host.Node

	lines edit.LineIndex // finds lines in the file's current content
	// drift undoes the edits of a file that others have changed. It is created on first use.
	drift *edit.Drift
	// redeclared is the set of the requested glyphs' keys and previous keys. It is computed on first use.
	redeclared map[scrolls.Key]bool
	// originalErr is the error of reading the file's original from the journal.
	originalErr error
}

// peelOne undoes the recorded edit with index i in content, from which the newer edits are already undone.
func (p *peeler) peelOne(i int, content []byte) port.PeelResult {
	return p.peelWith((*edit.Drift).Peel, i, content)
}

// peelWith undoes the recorded edit with index i in content. It calls the given method if the edit may have drifted.
func (p *peeler) peelWith(peel func(*edit.Drift, int, []byte) port.PeelResult, i int, content []byte) port.PeelResult {
	layer := &p.recorded.edits[i]
	if isLater(layer) || !p.recorded.editsHoldOriginal() {
		return p.recorded.peelOne(i, content)
	}
	if p.recorded.lastApplied.Hash == p.current.Hash {
		return edit.Peel(layer, content, p.purpose(layer))
	}
	if _, isIntact := p.lines.Only(layer.Glyph, p.current.Data); isIntact {
		return p.recorded.peelOne(i, content)
	}
	if p.purpose(layer) == edit.ForRemoval { // without a repair, a changed line is somebody else's, and stays
		return edit.Peel(layer, content, edit.ForRemoval)
	}
	if p.drift == nil {
		p.drift = &edit.Drift{Edits: p.recorded.edits, Original: p.readOriginal}
	}
	return peel(p.drift, i, content)
}

// editsHoldOriginal reports whether an undo restores the file from the undo data of its edits. A declared file has its own
// copy of the original. A file that was missing after golem's last change is all somebody else's.
func (s *surface) editsHoldOriginal() bool { return s.base == nil && s.lastApplied.Type == host.File }

// purpose returns whether a recorded edit is applied again, or leaves the file in this run.
func (p *peeler) purpose(layer *state.Layer) edit.Purpose {
	if p.redeclared == nil {
		p.redeclared = map[scrolls.Key]bool{}
		for _, g := range p.Set {
			p.redeclared[g.Key], p.redeclared[g.MovedFrom] = true, true
		}
	}
	staysDeclared := p.Drop[layer.Key] == nil && p.w.InForce(layer.Key) != nil
	if staysDeclared || p.redeclared[layer.Key] {
		return edit.ForRepair
	}
	return edit.ForRemoval
}

// readOriginal returns the file's content from before golem's first change, or nil if the journal has none. It leaves an
// error in p.originalErr.
func (p *peeler) readOriginal() (content []byte) {
	found := p.recorded.beforeGolem
	if found.Type == host.File && found.Blob != "" && found.Size <= host.MaxEditSize {
		content, p.originalErr = readContent(p.w, p.Resource, found)
	}
	return content
}

// peelAll undoes all recorded edits in content with the function peel, newest first, and also returns the result for each
// edit. It stops early if the run is cancelled.
func (p *peeler) peelAll(content []byte, peel func(i int, content []byte) port.PeelResult) (bare []byte, peels []port.PeelResult) {
	peels = make([]port.PeelResult, len(p.recorded.edits))
	for i := len(peels) - 1; i >= 0 && p.ctx.Err() == nil; i-- {
		off := peel(i, content)
		content, off.Content = off.Content, nil
		peels[i] = off
	}
	return content, peels
}

// findPositions returns the positions of the edits in the file, so that they can be reapplied in the same places.
func (p *peeler) findPositions() *anchors {
	all, content := &anchors{}, p.current.Data
	for i := len(p.recorded.edits) - 1; i >= 0; i-- {
		off := p.peelOne(i, content)
		all.take(p.recorded.edits[i].Key, content, off.Content, off.Tail)
		content = off.Content
	}
	return all
}
