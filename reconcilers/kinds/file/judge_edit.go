package file

import (
	"encoding/json"
	"fmt"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/kinds/file/formats"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// judgeEdit adds the plan's entry for one declared edit.
func (d *describer) judgeEdit(g *scrolls.Glyph, kind *port.Kind) {
	var old *state.Layer
	if i := d.seen.wasAt(g); i >= 0 {
		old = &d.recorded.edits[i]
	}
	c := port.Change{Effect: port.EffectWrite, After: d.pathView()}
	put, acts, wasOther := d.editChanges(g.Key), true, false
	switch {
	case old == nil:
		d.judgeNewEdit(&c, g, kind, put)
		acts = put
	case !kind.Same(old, g):
		c.Op, acts = state.Replace, d.acts
		if old.Key != g.Key {
			c.Reason = "replaces " + string(old.Key)
		}
		wasOther = true
	case d.acts && put && d.seen.misread(*old) != "":
		c.Op, c.Reason = state.Replace, d.seen.misread(*old)
		wasOther = true
	case d.acts && !d.NoObserve && !d.shows(kind, g):
		c.Op, c.Reason, c.Drift = state.Repair, d.editDriftText(g), true
		wasOther = true
	case d.acts && !d.keepsOrder(g.Key):
		c.Op, c.Reason = state.Replace, "its place in the file changes"
	default:
		d.out.Noops = append(d.out.Noops, g.Key)
		return
	}
	c.Diff = d.putDiff(g.Key)
	d.redactor.hide(&c, g)
	if onlyValue := d.want.revalued != nil && len(d.Set) == 1; wasOther && !onlyValue {
		d.diffEdit(&c, kind, g)
	}
	c.HasOldText = c.Secret && old != nil && d.hasTextOf(old.Glyph)
	if acts && d.redactor.hidesHostValues(g) {
		c.Diff = d.declaredDiff(old, g)
	}
	if note := d.entryRemark(g); note != "" {
		c.AddNote(note)
	}
	d.out.Declare(kind, old, g, c, acts)
}

// judgeNewEdit fills in the plan's entry for a newly declared edit. The last argument is true if the edit changes the file.
func (d *describer) judgeNewEdit(c *port.Change, g *scrolls.Glyph, kind *port.Kind, put bool) {
	s := d.want.summary(g)
	c.Op, c.There = state.Install, !put || !s.Adds
	if !put {
		c.Effect, c.Reason = port.EffectRecord, "already there"
		if edit.OnlyRemoves(g) {
			c.Reason = "already correct"
		} else if note := edit.Misplaced(g.Attrs, d.want.final.Data); kind.Name == LineKind.Name && note != "" {
			c.AddNote(note)
		}
		return
	}
	if s.Adds {
		c.Verb = "add"
	}
	c.Reason = port.JoinReasons(s.Did, d.editWarning(g, kind, s.Adds))
	if c.CreatesFile = d.want.final.Type == host.File && d.seen.current.Type == host.Absent && d.base == nil; c.CreatesFile {
		c.Reason = port.JoinReasons(c.Reason, "creates the file")
	}
	for _, via := range d.viaText(g) {
		c.AddNote(via)
	}
}

// diffEdit sets the diff of an edit that is updated or repaired. It compares the current file with the result of
// undoing and reapplying only that edit.
func (d *describer) diffEdit(c *port.Change, kind *port.Kind, g *scrolls.Glyph) {
	if d.NoDiff || c.Secret || !isLoadedFile(&d.seen.current) {
		return
	}
	at := d.seen.wasAt(g)
	if at < 0 {
		return
	}
	next := d.want.final.Data
	if len(d.recorded.edits) > 1 || len(d.edits) > 1 || d.base != nil { // d.want.final may include the changes of other glyphs
		off := d.seen.without(at)
		put, err := kind.Edit.Put(d.want.spelled(g), off.Content, off.Tail)
		if err != nil {
			return
		}
		next = put.Content
	}
	if diff := d.seen.editDiff(d.seen.current.Data, next); diff != "" {
		c.Diff = d.redactor.visible(diff)
	}
}

// editChanges reports whether applying the edit changed the content.
func (d *describer) editChanges(key scrolls.Key) bool {
	r := d.seen.memo
	i := d.want.is.of(key, d.edits)
	if i >= 0 && d.want.revalued != nil {
		return !sameLayer(d.recorded.edits[i], d.edits[i])
	}
	return i >= 0 && i < len(r.puts) && r.puts[i].Changed
}

// putDiff returns the diff that results from applying one edit.
func (d *describer) putDiff(key scrolls.Key) string {
	if diff, made := d.want.diffs[key]; made || d.NoDiff || !d.editChanges(key) {
		return diff
	}
	if d.want.revalued != nil {
		return d.seen.editDiff(d.seen.current.Data, d.want.revalued.content)
	}
	r, i := d.seen.memo, d.want.is.of(key, d.edits)
	// The cached result has no diff. Replay the edits to get the text before and after this edit.
	content, err := readContent(d.w, d.Resource, r.on)
	for j := 0; err == nil; j++ {
		g := d.toPut(&d.edits[j], d.want)
		var put port.PutResult
		if put, err = kindOf(g).Edit.Put(g, content, r.hints[j]); err == nil && j == i {
			return d.seen.editDiff(content, put.Content)
		}
		content = put.Content
	}
	return "" // not expected: the same edits were applied to the same content before
}

// keepsOrder reports whether an edit stays declared, and it and the edits applied before it keep their order of application.
func (d *describer) keepsOrder(key scrolls.Key) bool {
	if d.steady == nil {
		d.steady = map[scrolls.Key]bool{}
		before, after := staying(d.recorded.edits, d.edits), staying(d.edits, d.recorded.edits)
		for i, key := range before {
			if key != after[i] {
				break
			}
			d.steady[key] = true
		}
	}
	return d.steady[key]
}

// staying returns the keys that both lists have, in the order of the first.
func staying(layers, others []state.Layer) []scrolls.Key {
	among := map[scrolls.Key]bool{}
	for i := range others {
		among[others[i].Key] = true
	}
	var keys []scrolls.Key
	for i := range layers {
		if among[layers[i].Key] {
			keys = append(keys, layers[i].Key)
		}
	}
	return keys
}

// editDriftText describes a manual change to an edit's text.
func (d *describer) editDriftText(g *scrolls.Glyph) string {
	off := d.seen.peelOf(g.Key)
	hasRemains := off.Tail >= 0 || len(off.Lost) > 0
	hasOtherOriginal := !d.recorded.editsHoldOriginal() || d.seen.today.Follows() // the edit may then replace a text that it did not before
	replacesText := len(d.want.strays[g.Key]) > 0 || (hasOtherOriginal && !d.want.summary(g).Adds)
	if hasRemains || replacesText || edit.OnlyRemoves(g) {
		return "changed by hand"
	}
	return "removed by hand"
}

// shows reports whether the path is a file that already contains the edit.
func (d *describer) shows(kind *port.Kind, g *scrolls.Glyph) bool {
	return d.seen.current.Type == host.File && d.seen.current.Data != nil && d.seen.editHolds(kind, d.want.spelled(g))
}

// editWarning returns a warning about a new edit, or "". adds is true if the edit only adds text.
func (d *describer) editWarning(g *scrolls.Glyph, kind *port.Kind, adds bool) string {
	if kind.Edit.Note != nil {
		if note := kind.Edit.Note(g); note != "" {
			return note
		}
	}
	if adds && kind.Name != EntryKind.Name && d.want.withoutEdits.Type == host.File {
		return edit.Unplaced(g.Attrs, d.want.final.Data)
	}
	return ""
}

// entryRemark returns a remark if an entry also changes other keys through a YAML alias, or is overridden in its file.
// Otherwise it returns "".
func (d *describer) entryRemark(g *scrolls.Glyph) string {
	if g.Kind != EntryKind.Name || d.want.final.Type != host.File {
		return ""
	}
	if i := d.want.is.of(g.Key, d.edits); i >= 0 {
		var receipt struct {
			Also []string `json:"Also"`
		}
		if json.Unmarshal(d.edits[i].Inverse, &receipt) == nil && len(receipt.Also) > 0 {
			shown := receipt.Also[:min(len(receipt.Also), 5)]
			more := ""
			if n := len(receipt.Also) - len(shown); n > 0 {
				more = fmt.Sprintf(" and %d more", n)
			}
			return "also changes " + strings.Join(shown, ", ") + more + ", by an alias"
		}
	}
	return formats.Overridden(edit.FormatOf(g.Attrs), d.want.final.Data, edit.EntrySetting(g.Attrs))
}
