package compose

import (
	"slices"

	"golem/reconcilers/data/pending"
	"golem/reconcilers/system/servers"
	"golem/scrolls"
)

const stopArgument = "stop_for_backup"

// ForbidsStop reports whether a project's arguments say that no backup may stop its databases.
func ForbidsStop(a scrolls.Attrs) bool { return a[stopArgument] == false }

// describeBackupStop tells the plan of a change that each backup will stop some services unasked.
func (t *turn) describeBackupStop() string {
	if t.glyph == nil || t.glyph.Attrs[stopArgument] != nil || len(t.services()) == 0 || !pending.IsSetUp(t.w) {
		return ""
	}
	images := map[string]string{}
	for name, s := range t.To.Services {
		images[name] = s.Image
	}
	if t.Deferred != nil {
		for name, s := range t.outline(t.To.invocation).Services {
			images[name] = s.Image
		}
	}
	isDatabaseDir := func(m mount) bool { return m.IsWritable && servers.IsDataInImage(m.Target) }
	for name, image := range images {
		mountsDatabase := t.model != nil && slices.ContainsFunc(t.model.mountsOf(name), isDatabaseDir)
		if mountsDatabase || servers.OfImage(image) != nil {
			return "each backup stops its databases for a moment"
		}
	}
	return ""
}
