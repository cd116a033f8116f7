package file

import (
	"fmt"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/original"
	"golem/scrolls"
	"golem/state"
)

// judgePart adds the plan's entry for a file that is declared without content, or with overwrite = false.
func (d *describer) judgePart(g *scrolls.Glyph, kind *port.Kind) {
	if d.want.writesInitial {
		d.judgeInitial(g, kind)
		return
	}
	old := d.wasBase(g)
	c := port.Change{Effect: port.EffectWrite, There: true, Verb: "change"}
	acts := d.want.awaitsFile || host.MetaDiffers(d.seen.current, metaOf(d.want.final)) != ""
	from := d.seen.current
	if from.Type != host.File {
		from = host.Node{Mode: host.Any, UID: host.Any, GID: host.Any}
	}
	c.Reason = d.metaText(from, d.want.final, g)
	if !d.want.awaitsFile {
		c.Before, c.After = d.view(d.seen.current), d.view(d.want.final)
	}
	keepsContent := isInitial(g.Attrs) && d.seen.withoutEdits.SameContent(d.want.withoutEdits)
	if d.recorded.base != nil && !keepsContent {
		acts = acts || !d.seen.current.SameContent(d.want.final)
		c.Diff = d.diff(d.seen.withoutEdits, d.want.withoutEdits)
		c.Reason = port.JoinReasons(c.Reason, "its original content comes back")
	}
	d.redactor.hide(&c, g)
	if d.out.Judge(kind, old, g, acts, &c, d.driftText(g, host.MetaDiffers(d.seen.current, metaOf(d.want.final)))) {
		if !acts {
			c.Verb = ""
		}
		if keepsContent && c.Op != state.Repair && !d.seen.withoutEdits.SameContent(wantedFile(g)) {
			if !acts {
				c.Reason = ""
			}
			c.Reason = port.JoinReasons(c.Reason, "it exists, so golem does not write the content")
		}
		if d.seen.losesPrivileges {
			c.AddNote(original.PrivilegesWithheld)
		}
		d.out.Declare(kind, old, g, c, acts)
	}
}

// metaOf returns n without its modification time, so that a comparison of mode and owner ignores the time.
func metaOf(n host.Node) host.Node {
	n.Mtime = 0
	return n
}

// metaText describes the changes of mode, owner and group.
func (d *describer) metaText(from, to host.Node, g *scrolls.Glyph) string {
	var parts []string
	say := func(what string, was, is int, text func(int) string) {
		switch {
		case was == host.Any && g.Attrs[what] != nil:
			parts = append(parts, what+" "+port.ArgText(g, what, port.Str(g.Attrs, what)))
		case was != host.Any && was != is:
			parts = append(parts, change(what, port.ArgText(g, what, text(was)), port.ArgText(g, what, text(is))))
		}
	}
	say("mode", from.Mode, to.Mode, func(mode int) string { return fmt.Sprintf("%04o", mode) })
	say("owner", from.UID, to.UID, d.userText)
	say("group", from.GID, to.GID, d.groupText)
	return strings.Join(append(parts, d.viaText(g)...), ", ")
}

// judgePartUndo adds the plan's entry for undoing a file glyph that has no content, or has overwrite = false.
func (d *describer) judgePartUndo(layer state.Layer, kind *port.Kind) {
	if d.losesInitial() {
		d.judgeEdited(layer, kind)
		return
	}
	c := port.Change{Effect: port.EffectRestore, Before: d.view(d.seen.current), After: d.view(d.want.final)}
	back := d.metaText(d.seen.current, d.want.final, layer.Glyph)
	switch {
	case !layer.Changed:
		c.Effect, c.Reason = port.EffectForget, "it was like this before golem; left as it is"
	case d.seen.current.Type != host.File:
		c.Effect, c.Reason = port.EffectForget, "already gone"
	case back == "" && d.seen.losesPrivileges:
		c.Effect, c.Reason = port.EffectForget, "left as it is"
	case back == "":
		c.Effect, c.Reason = port.EffectForget, "it is the original already"
	default:
		c.Reason = "as before golem: " + back
	}
	if d.seen.losesPrivileges {
		c.AddNote(original.PrivilegesWithheld)
	}
	d.redactor.hide(&c, layer.Glyph)
	d.out.Undeclare(kind, layer.Key, layer.Glyph, c, c.Effect == port.EffectRestore)
}

// judgeInitial adds the plan's entry for creating a file with overwrite = false.
func (d *describer) judgeInitial(g *scrolls.Glyph, kind *port.Kind) {
	file := d.want.final.With(d.want.withoutEdits)
	c := port.Change{Effect: port.EffectWrite, Brief: hasBriefDiff(g), CreatesFile: true}
	c.Diff, c.After = d.diff(host.Nothing(), d.want.withoutEdits), d.view(file)
	c.Reason = port.JoinReasons(d.brief(file, g), "written once")
	d.redactor.hide(&c, g)
	if old := d.wasBase(g); d.out.Judge(kind, old, g, true, &c, "removed by hand") {
		d.out.Declare(kind, old, g, c, true)
	}
}

// judgeEdited adds the plan's entry for undoing a file with overwrite = false that remains because somebody edited it.
func (d *describer) judgeEdited(layer state.Layer, kind *port.Kind) {
	c := port.Change{Effect: port.EffectForget, Reason: "left as it is: it was edited since golem wrote it"}
	if d.recorded.inPart.Initial.Beneath.Type != host.Absent {
		c.AddNote("the original is kept as a backup")
	}
	d.redactor.hide(&c, layer.Glyph)
	d.out.Undeclare(kind, layer.Key, layer.Glyph, c, false)
}
