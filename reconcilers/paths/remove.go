package paths

import (
	"fmt"

	"golem/reconcilers/host"
	"golem/reconcilers/paths/internal/edit"
	"golem/reconcilers/port"
	"golem/state"
)

// judgeRemove adds the plan's entry for undoing a glyph that was removed from the scroll.
func (t *turn) judgeRemove(layer state.Layer, kind *port.Kind) {
	c := port.Change{}
	acts := t.Acts && layer.Changed
	if !isEdit(kind) {
		c.Effect, c.Reason = t.removeBase(layer)
		if acts {
			c.Before = t.view(t.bare)
			if t.unedited.Type != host.Absent {
				c.After = t.view(t.unedited)
			}
			c.Diff = t.diff(t.bare, t.unedited)
			c.Brief = hasBriefDiff(layer.Glyph) && t.now.SameContent(t.left())
		}
	} else {
		s := edit.Summarize(layer.Glyph, layer.Inverse)
		if c.Effect, c.Reason = t.removeEdit(layer, s.Back); c.Effect == port.EffectRestore && s.Adds {
			c.Verb = "remove"
		}
		if acts {
			c.Before = t.pathView()
			c.Diff = t.peelDiff(layer)
		}
		acts = acts && c.Effect != port.EffectForget // the file may be changing only because of another edit
	}
	t.hide(&c, layer.Glyph)
	if acts && t.hidesHostValues(layer.Glyph) {
		c.Diff = t.declaredDiff(&layer, nil)
	}
	t.Undeclare(kind, layer.Key, layer.Glyph, c, acts)
}

// removeBase returns the effect of undoing a file, directory or link, and the reason that the plan shows.
func (t *turn) removeBase(layer state.Layer) (effect port.Effect, reason string) {
	if !layer.Changed {
		return port.EffectForget, "it was like this before golem; left as it is"
	}
	drift := t.lostDrift()
	switch t.unedited.Type {
	case host.Absent:
		if t.now.Type == host.Absent {
			return port.EffectForget, "already gone"
		}
		return port.EffectDelete, "golem created it" + drift
	case host.File:
		if t.now.Type == host.File && host.Differs(t.bare, t.unedited) == "" {
			return port.EffectForget, "it is the original already"
		}
		size := port.BytesText(t.unedited.Size) + ", "
		if t.secretNear(layer.Glyph) {
			size = ""
		}
		return port.EffectRestore, fmt.Sprintf("the original comes back (%s%04o %s)%s", size, t.unedited.Mode, t.ownerText(t.unedited), drift)
	case host.Link:
		if t.today.Follows() && !t.Acts {
			return port.EffectForget, "it is the original already"
		}
		return port.EffectRestore, "the original link comes back (→ " + t.targetText(t.unedited, layer.Glyph) + ")" + drift
	}
	if t.now.Type == host.Absent {
		return port.EffectRestore, fmt.Sprintf("the original directory comes back (%04o %s)", t.unedited.Mode, t.ownerText(t.unedited))
	}
	return port.EffectRestore, fmt.Sprintf("its original mode and owner come back (%04o %s)", t.unedited.Mode, t.ownerText(t.unedited))
}

// lostDrift returns a remark for the plan that a backup keeps the file's manual changes, or "" if there are none.
func (t *turn) lostDrift() string {
	left := t.left()
	changed := t.now.Type == host.File && left.Type == host.File && left.Hash != t.now.Hash
	if !changed || t.today.Cause != "" {
		return ""
	}
	return "; a backup keeps what was changed by hand"
}

// removeEdit returns the effect of undoing an edit, and the reason that the plan shows. The argument back is the
// reason for the normal case, in which the file's earlier text is restored.
func (t *turn) removeEdit(layer state.Layer, back string) (effect port.Effect, reason string) {
	off := t.peelOf(layer.Key)
	if len(off.Lost) > 0 {
		back += "; a backup keeps what was changed by hand"
	}
	switch {
	case !layer.Changed && edit.OnlyRemoves(layer.Glyph):
		return port.EffectForget, "it was like this before golem; left as it is"
	case !layer.Changed:
		return port.EffectForget, "it was there before golem; left as it is"
	case t.want.Type == host.Absent && t.now.Type != host.Absent:
		return port.EffectDelete, "removes the whole file, which golem created"
	case off.Why != "":
		return port.EffectForget, "left as it is: " + off.Why
	case off.Tail < 0 && layer.Glyph.Kind == EntryKind.Name && t.shows(&EntryKind, layer.Glyph):
		return port.EffectForget, "it is the original already"
	case off.Tail < 0 || t.now.Type != host.File:
		return port.EffectForget, "already gone"
	}
	return port.EffectRestore, back
}

// peelDiff returns the diff that results from undoing only the given edit.
func (t *turn) peelDiff(layer state.Layer) string {
	if t.now.Type != host.File || t.now.Data == nil || t.NoDiff {
		return ""
	}
	if diff, ok := t.lines.PeelDiff(t.diffContext(), layer, t.now.Data); ok {
		return diff
	}
	return t.editDiff(t.now.Data, t.without(t.was.of(layer.Key, t.surface.edits)).Content)
}
