package edit

import (
	"bytes"
	"encoding/json"
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Drift undoes the edits of a file for a repair, after somebody may have changed the file. If an edit's own text was
// changed, Drift first restores that text in memory, and then undoes the edit with the recorded undo data. So a change by
// hand goes to a backup, and never becomes the original (docs/design/files.md).
type Drift struct {
	// Edits are the file's applied edits, oldest first.
	Edits []state.Layer
	// Original returns the file's content from before golem's first edit, or nil if that is unknown. It is called at most
	// once, and only if an edit's text was changed.
	Original func() []byte

	replay *replay
}

// A Purpose says why an edit is undone.
type Purpose int

const (
	// ForRepair means that the edit is applied again afterwards.
	ForRepair Purpose = iota
	// ForRemoval means that the glyph was removed from the scroll. Lines that somebody added, and a repair took away, stay away.
	ForRemoval
)

// Peel undoes the edit with index i in content, from which the newer edits are already undone.
func (d *Drift) Peel(i int, content []byte) port.PeelResult {
	return d.peel(i, i+1, content)
}

// PeelOnly undoes the edit with index i in content, which still has all other edits.
func (d *Drift) PeelOnly(i int, content []byte) port.PeelResult {
	return d.peel(i, len(d.Edits), content)
}

// peel undoes the edit with index i in content, which has the given number of edits.
func (d *Drift) peel(i, applied int, content []byte) port.PeelResult {
	layer := &d.Edits[i]
	e := driftedEdit{
		glyph: AsPut(layer), inverse: layer.Inverse,
		expected: func() []byte { return d.replayed().textWith(applied) },
		wasFound: func() bool { return d.replayed().isNoop(i) },
	}
	r := e.restore(content)
	off := Peel(layer, r.content, ForRepair)
	if len(r.displaced) == 0 {
		if !bytes.Equal(r.content, content) {
			off.Tail = -1 // somebody had deleted the edit's text
		}
		return off
	}
	// A displaced line needs no backup if it equals the original, which the undo restores.
	off.Lost = append(linesOnlyIn(r.displaced, linesOnlyIn(off.Content, r.content)), off.Lost...)
	return off
}

// Peel undoes an applied edit in content, without restoring the edit's text first.
func Peel(layer *state.Layer, content []byte, purpose Purpose) port.PeelResult {
	if purpose == ForRemoval && hasStrays(layer.Inverse) {
		return peelWithoutStrays(layer, content)
	}
	return editOf(layer.Glyph).Peel(layer.Glyph, layer.Inverse, content)
}

// editOf returns the functions of an edit's kind, or nil for a kind that only a later golem knows.
func editOf(g *scrolls.Glyph) *port.Edit {
	for _, kind := range []*port.Kind{&LineKind, &RegionKind, &EntryKind, &FstabKind} {
		if kind.Name == g.Kind {
			return kind.Edit
		}
	}
	return nil
}

func (d *Drift) replayed() *replay {
	if d.replay == nil {
		d.replay = replayOn(d.Original(), d.Edits)
	}
	return d.replay
}

// A driftedEdit is one applied edit whose text somebody may have changed.
type driftedEdit struct {
	glyph   *scrolls.Glyph
	inverse json.RawMessage
	// expected returns the text that the file would have if only golem had ever changed it, or nil if that is unknown.
	expected func() []byte
	// wasFound reports whether the original file already satisfied the edit.
	wasFound func() bool
}

// A restored is a text in which an edit's own part is again as golem left it.
type restored struct {
	content []byte
	// displaced are the lines that somebody had written in place of the edit's part.
	displaced []byte
}

// restore returns content with the edit's own part as golem left it.
func (e *driftedEdit) restore(content []byte) restored {
	switch {
	case isUTF16(content):
	case e.glyph.Kind == LineKind.Name:
		return e.restoreLine(content)
	case e.glyph.Kind == FstabKind.Name:
		return e.restoreFstab(content)
	case e.glyph.Kind == RegionKind.Name:
		return e.restoreRegion(content)
	case e.glyph.Kind == EntryKind.Name:
		return e.restoreEntry(content)
	}
	return restored{content: content}
}

// putAgain applies the edit to content, and discards the new undo data. If the edit is refused, content stays as it is,
// and the repair reports the error.
func (e *driftedEdit) putAgain(content []byte) []byte {
	put, err := editOf(e.glyph).Put(e.glyph, slices.Clip(content), -1)
	if err != nil {
		return content
	}
	return put.Content
}

// overwritten returns out as the restored form of content, with the lines that content loses.
func overwritten(content, out []byte) restored {
	return restored{content: out, displaced: linesOnlyIn(content, out)}
}

// restoreRegion restores a block that somebody deleted, or that was already correct and has been changed. peelRegion
// itself copes with changes to a block that golem wrote.
func (e *driftedEdit) restoreRegion(content []byte) restored {
	var inv regionInverse
	args := regionArgumentsOf(e.glyph.Attrs)
	there, err := findBlock(args, content)
	if err != nil || json.Unmarshal(e.inverse, &inv) != nil {
		return restored{content: content}
	}
	wasWritten := inv.Added != nil || inv.Old != ""
	switch {
	case there != nil && (wasWritten || there.hasLines(args.lines())):
		return restored{content: content}
	case there != nil:
		return restored{content: e.putAgain(content), displaced: content[there.start:there.end]}
	case inv.Added != nil && inv.Added.Sep == "":
		return restored{content: content} // the undo would only remove the block again
	case inv.Added != nil:
		return restored{content: e.putAgain(content)}
	}
	expected := e.expected()
	if was, err := findBlock(args, expected); err == nil && was != nil {
		p := placeIn(expected, row{was.start, was.stop, was.end})
		if gap := newOutline(content).bestGap(p, 0, len(content)); gap.score > 0 {
			with := p.asLines(content, gap.start, args.lines()...)
			return restored{content: splice(content, gap.start, gap.start, with)}
		}
	}
	return restored{content: e.putAgain(content)}
}

// linesOnlyIn returns the lines of text that the other text lacks, or has less often. Each gets a newline.
func linesOnlyIn(text, other []byte) []byte {
	head, tail := port.CommonEnds(text, other)
	head = bytes.LastIndexByte(text[:head], '\n') + 1
	_, sameLines, _ := bytes.Cut(text[len(text)-tail:], []byte("\n"))
	counts := map[string]int{}
	for line := range bytes.Lines(other[head : len(other)-len(sameLines)]) {
		counts[string(bytes.TrimRight(line, "\r\n"))]++
	}
	var only []byte
	for line := range bytes.Lines(text[head : len(text)-len(sameLines)]) {
		says := string(bytes.TrimRight(line, "\r\n"))
		if counts[says]--; counts[says] < 0 {
			only = append(append(only, bytes.TrimSuffix(line, []byte("\n"))...), '\n')
		}
	}
	return only
}

// A replay applies a file's edits to its original content once more. The result shows where each edit's text was, and how
// it was spelled, before others changed the file.
type replay struct {
	edits   []state.Layer // with the undo data of the replay; Changed is false if an edit changed nothing
	full    []byte        // the text with all edits; nil if the original is unknown
	applied int           // the number of edits in the field text
	text    []byte
}

func replayOn(original []byte, edits []state.Layer) *replay {
	if original == nil {
		return &replay{}
	}
	r := &replay{edits: slices.Clone(edits), full: original, applied: len(edits)}
	var adder LineAdder
	for i := range r.edits {
		g := AsPut(&edits[i])
		put, quickly := adder.Put(g, r.full, -1)
		if e := editOf(g); !quickly && e != nil {
			var err error
			if put, err = e.Put(g, slices.Clip(r.full), -1); err != nil {
				put = port.PutResult{} // the edit relies on a later change by others, so the replay lacks it
			}
		}
		r.edits[i].Changed, r.edits[i].Inverse = put.Changed, put.Inverse
		if put.Changed {
			r.full = put.Content
		}
	}
	r.text = r.full
	return r
}

// textWith returns the text with the given number of edits. Calls with falling numbers undo each edit just once.
func (r *replay) textWith(applied int) []byte {
	if applied > r.applied {
		r.text, r.applied = r.full, len(r.edits)
	}
	for ; r.applied > applied; r.applied-- {
		if layer := &r.edits[r.applied-1]; layer.Changed {
			r.text = Peel(layer, r.text, ForRepair).Content
		}
	}
	return r.text
}

// isNoop reports whether the original already satisfied the edit with index i.
func (r *replay) isNoop(i int) bool { return r.full != nil && !r.edits[i].Changed }
