package file

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
)

// displace schedules a backup before golem overwrites or deletes content that was changed by hand, and so exists
// nowhere else.
func (t *turn) displace() {
	mayLoseContent := t.Acts && (t.seen.current.Type == host.File || t.seen.current.Type == host.Link)
	if h := t.seen.releasedFile(); h != nil && mayLoseContent {
		if !h.Entry.Left(t.seen.current) && !place.IsOneOf(t.seen.current, h.Entry.Beneath(), t.want.final) {
			t.Displaces = append(t.Displaces, port.KeptNote(t.Resource, t.seen.current, "changed by hand since golem wrote it"))
		}
		return
	}
	if !mayLoseContent || t.recorded.record == nil || t.recorded.base == nil {
		return
	}
	if !place.IsOneOf(t.seen.current, t.recorded.lastApplied, t.recorded.beforeBase, t.recorded.beforeGolem, t.want.final) {
		t.Displaces = append(t.Displaces, port.KeptNote(t.Resource, t.seen.current, "changed by hand since golem wrote it"))
	}
}

// keepLost schedules backups of the lines that undoing the edits would lose: original lines whose position no longer
// exists, and text that somebody wrote over an edit.
func (t *turn) keepLost() {
	if t.recorded.base != nil {
		return // displace backs up the whole file
	}
	for i, off := range t.seen.peels {
		lost := slices.Concat(off.Lost, t.want.strays[t.recorded.edits[i].Key])
		if len(lost) == 0 {
			continue
		}
		n := lostLines(t.w.Host, lost)
		t.Lost = append(t.Lost, n)
		t.Displaces = append(t.Displaces, port.KeptNote(t.Resource, n, t.noPlaceReason()))
	}
}

// noPlace is the reason shown for a backup of lines that an undo could not restore.
const noPlace = "lines that have no place in the file any more, because it was changed by hand"

// lostLines wraps lines in a file node with mode 0600, for a backup.
func lostLines(h *host.Host, lines []byte) host.Node {
	n := host.FileNode(lines)
	n.Mode, n.UID, n.GID, n.Flags = 0o600, h.UID, h.GID, host.Any
	return n
}

// noPlaceReason returns the reason shown for a backup of lines that an edit had replaced.
func (t *turn) noPlaceReason() string {
	if t.seen.today.Cause == "" {
		return noPlace
	}
	return "lines that golem had replaced, and that have no place any more: " + t.seen.today.Cause
}

// displaceEdited schedules backups when a hand-edited file is no longer declared with overwrite = false. It backs up the
// file from before golem, and also the edited content if that is about to be overwritten.
func (t *turn) displaceEdited() {
	if !t.losesInitial() {
		return
	}
	if under := t.recorded.inPart.Initial.Beneath; under.Type != host.Absent {
		t.Displaces = append(t.Displaces, port.KeptNote(t.Resource, under, "the original; the file in its place was edited"))
	}
	if t.base != nil && !t.seen.withoutEdits.SameContent(t.want.withoutEdits) {
		t.Displaces = append(t.Displaces, port.KeptNote(t.Resource, t.seen.current, "changed by hand since golem wrote it"))
	}
}
