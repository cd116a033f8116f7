package file

import (
	"fmt"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/state"
)

// judgeRemove adds the plan's entry for undoing a glyph that was removed from the scroll.
func (d *describer) judgeRemove(layer state.Layer, kind *port.Kind) {
	c := port.Change{}
	acts := d.acts && layer.Changed
	if !isEdit(kind) {
		c.Effect, c.Reason = d.removeBase(layer)
		if acts {
			c.Before = d.view(d.seen.withoutEdits)
			if d.want.withoutEdits.Type != host.Absent {
				c.After = d.view(d.want.withoutEdits)
			}
			c.Diff = d.diff(d.seen.withoutEdits, d.want.withoutEdits)
			c.Brief = hasBriefDiff(layer.Glyph) && d.seen.current.SameContent(d.recorded.lastApplied)
		}
	} else {
		s := edit.Summarize(layer.Glyph, layer.Inverse)
		if c.Effect, c.Reason = d.removeEdit(layer, s.Back); c.Effect == port.EffectRestore && s.Adds {
			c.Verb = "remove"
		}
		if acts {
			c.Before = d.pathView()
			c.Diff = d.peelDiff(layer)
		}
		acts = acts && c.Effect != port.EffectForget // the file may be changing only because of another edit
	}
	d.redactor.hide(&c, layer.Glyph)
	if acts && d.redactor.hidesHostValues(layer.Glyph) {
		c.Diff = d.declaredDiff(&layer, nil)
	}
	d.out.Undeclare(kind, layer.Key, layer.Glyph, c, acts)
}

// removeBase returns the effect of undoing a file, directory or link, and the reason that the plan shows.
func (d *describer) removeBase(layer state.Layer) (effect port.Effect, reason string) {
	if !layer.Changed {
		return port.EffectForget, "it was like this before golem; left as it is"
	}
	restored, drift := d.want.withoutEdits, d.lostDrift()
	switch restored.Type {
	case host.Absent:
		if d.seen.current.Type == host.Absent {
			return port.EffectForget, "already gone"
		}
		return port.EffectDelete, "golem created it" + drift
	case host.File:
		if d.seen.current.Type == host.File && host.Differs(d.seen.withoutEdits, restored) == "" {
			return port.EffectForget, "it is the original already"
		}
		size := phrases.BytesText(restored.Size) + ", "
		if d.redactor.secretNear(layer.Glyph) {
			size = ""
		}
		return port.EffectRestore, fmt.Sprintf("the original comes back (%s%04o %s)%s", size, restored.Mode, d.ownerText(restored), drift)
	case host.Link:
		if d.seen.today.Follows() && !d.acts {
			return port.EffectForget, "it is the original already"
		}
		return port.EffectRestore, "the original link comes back (→ " + d.redactor.targetText(restored, layer.Glyph) + ")" + drift
	}
	if d.seen.current.Type == host.Absent {
		return port.EffectRestore, fmt.Sprintf("the original directory comes back (%04o %s)", restored.Mode, d.ownerText(restored))
	}
	return port.EffectRestore, fmt.Sprintf("its original mode and owner come back (%04o %s)", restored.Mode, d.ownerText(restored))
}

// lostDrift returns a remark for the plan that a backup keeps the file's manual changes, or "" if there are none.
func (d *describer) lostDrift() string {
	left := d.recorded.lastApplied
	changed := d.seen.current.Type == host.File && left.Type == host.File && left.Hash != d.seen.current.Hash
	if !changed || d.seen.today.Cause != "" {
		return ""
	}
	return "; a backup keeps what was changed by hand"
}

// removeEdit returns the effect of undoing an edit, and the reason that the plan shows. The argument back is the
// reason for the normal case, in which the file's earlier text is restored.
func (d *describer) removeEdit(layer state.Layer, back string) (effect port.Effect, reason string) {
	off := d.seen.peelOf(layer.Key)
	if len(off.Lost) > 0 {
		back += "; a backup keeps what was changed by hand"
	}
	switch {
	case !layer.Changed && edit.OnlyRemoves(layer.Glyph):
		return port.EffectForget, "it was like this before golem; left as it is"
	case !layer.Changed:
		return port.EffectForget, "it was there before golem; left as it is"
	case d.want.final.Type == host.Absent && d.seen.current.Type != host.Absent:
		return port.EffectDelete, "removes the whole file, which golem created"
	case off.Why != "":
		return port.EffectForget, "left as it is: " + off.Why
	case off.Tail < 0 && layer.Glyph.Kind == EntryKind.Name && d.shows(&EntryKind, layer.Glyph):
		return port.EffectForget, "it is the original already"
	case off.Tail < 0 || d.seen.current.Type != host.File:
		return port.EffectForget, "already gone"
	}
	return port.EffectRestore, back
}

// peelDiff returns the diff that results from undoing only the given edit.
func (d *describer) peelDiff(layer state.Layer) string {
	if d.seen.current.Type != host.File || d.seen.current.Data == nil || d.NoDiff {
		return ""
	}
	if diff, ok := d.seen.peeler.lines.PeelDiff(d.seen.diffContext(), layer, d.seen.current.Data); ok {
		return diff
	}
	return d.seen.editDiff(d.seen.current.Data, d.seen.without(d.seen.was.of(layer.Key, d.recorded.edits)).Content)
}
