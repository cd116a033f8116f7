package file

import (
	"fmt"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/kinds/file/formats"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// warnIfIneffective warns of a new, changed or repaired edit that the file's reader will not take as it is meant.
func (d *describer) warnIfIneffective(g *scrolls.Glyph) {
	if d.w.Applying || d.want.final.Type != host.File || g.Kind != EntryKind.Name {
		return
	}
	if message := d.otherCaseWarning(g); message != "" {
		d.out.Warnings = append(d.out.Warnings, port.Warning{Key: g.Key, Argument: "key", Message: message})
	}
}

// otherCaseWarning returns a warning if an entry adds or removes a key that the file has in another letter case, or "".
func (d *describer) otherCaseWarning(g *scrolls.Glyph) string {
	if !edit.OnlyRemoves(g) && !d.want.summary(g).Adds {
		return ""
	}
	steps, line := formats.OtherCase(edit.FormatOf(g.Attrs), d.want.final.Data, edit.EntrySetting(g.Attrs))
	if steps == nil {
		return ""
	}
	return fmt.Sprintf("Line %d has this key or its section in another letter case, and the file's program may take both for the same. "+
		"To edit that one, write key = [%q, %q].", line, steps[0], steps[1])
}
