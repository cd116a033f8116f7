package file

import (
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/original"
	"golem/state"
)

// describePackage adds to the plan's entries how a package changed the path.
func (d *describer) describePackage() {
	describedUndo := false
	for i := range d.out.Changes {
		c := &d.out.Changes[i]
		switch {
		case c.Op == state.Repair && d.seen.today.Cause != "":
			c.SetCause(d.seen.today.Cause)
			d.describeRepair(c)
		case c.Op == state.Replace && d.seen.today.Cause != "":
			c.AddNote(d.seen.today.Cause)
			d.describeRepair(c)
		case d.undoes(c) && !describedUndo:
			d.describeUndo(c)
			describedUndo = true
		default:
			continue
		}
		if at := slices.IndexFunc(d.out.Step.Glyphs, func(g state.StepGlyph) bool { return g.Key == c.Key }); at >= 0 {
			d.out.Step.Glyphs[at].Reason = c.Reason
		}
	}
}

// undoes reports whether c undoes a glyph, and needs a remark about how the path's package affects the undo.
func (d *describer) undoes(c *port.Change) bool {
	if !d.seen.today.Follows() && len(d.seen.today.Remarks) == 0 {
		return false
	}
	if !d.restoresContent() && !d.leavesNoLayers() {
		return false
	}
	at := slices.IndexFunc(d.recorded.record.Layers, func(l state.Layer) bool { return l.Key == c.Key })
	isNowPart := d.part != nil && d.part.Key == c.Key
	hadChanged := at >= 0 && d.recorded.record.Layers[at].Changed
	return hadChanged && (c.Op == state.Remove || isNowPart)
}

func (d *describer) describeRepair(c *port.Change) {
	switch {
	case d.seen.today.Fate == original.Replaced:
		c.AddNote("that " + string(d.seen.current.Type) + " is the original from now on")
	case d.seen.today.PackageIsGone && port.IsPackageWanted(d.w, d.seen.today.Package): // an apply installs the package again
	case d.seen.today.Fate == original.Gone && d.want.final.Type == host.File && len(d.out.Warnings) == 0:
		message := fmt.Sprintf("golem creates %s again, but %s. Check that a program still reads it, "+
			"or remove the glyph from the scroll.", host.Quoted(d.Resource), d.seen.today.Why)
		d.out.Warnings = append(d.out.Warnings, port.Warning{Key: c.Key, Argument: "path", Message: message})
	}
	for _, remark := range d.seen.today.Remarks {
		c.AddNote(remark)
	}
}

func (d *describer) describeUndo(c *port.Change) {
	switch why := d.seen.today.Why; {
	case d.seen.today.Fate == original.Updated:
		d.describeUpdated(c)
	case why != "" && c.Effect == port.EffectForget && d.seen.current.Type == host.Absent:
		c.SetCause("nothing comes back: " + why)
	case why != "" && c.Effect == port.EffectForget:
		c.SetCause("left as it is: " + why)
	}
	if d.seen.backsUpOriginal() {
		c.AddNote("the original is kept as a backup")
	}
	for _, remark := range d.seen.today.Remarks {
		c.AddNote(remark)
	}
}

// describeUpdated explains in c that the undo installs the package's current configuration file, not the journal's copy.
func (d *describer) describeUpdated(c *port.Change) {
	why := d.seen.today.Why
	if dist := d.seen.packaged.dist; dist != nil {
		why += ", moved from " + host.Quoted(dist.Path)
	}
	switch {
	case c.Op != state.Remove: // the glyph stays declared, but now manages only the file's mode or owner
		c.AddNote(why)
	case d.recorded.base != nil:
		c.SetCause(why + d.lostDrift())
	default:
		c.SetCause(why)
		c.Effect, c.Verb = port.EffectRestore, ""
		if !c.Secret && !d.NoDiff {
			c.Diff = d.redactor.visible(d.seen.editDiff(d.seen.current.Data, d.want.final.Data))
		}
	}
}
