package paths

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"golem/reconcilers/archives"
	"golem/reconcilers/host"
	"golem/reconcilers/place"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/scrolls"
	"golem/state"
)

// finish converts the desired state into a file system operation (t.Replacement) and its journal entry (t.Step). t.Step
// is nil if no requested glyph is affected. Capture later adds the path's old and new state to it.
func (t *turn) finish() error {
	t.want.Links, t.want.Mount = 0, false
	writesInPlace := t.now.Links > 1 || t.now.Mount
	if t.now.Type == host.File && t.want.Type == host.File && writesInPlace {
		t.want.Links, t.want.Mount = t.now.Links, t.now.Mount
	}
	want := t.withParent(t.regrant(t.want))
	t.Acts = host.Differs(t.onHost, want) != ""
	if t.Acts {
		if err := host.CheckFlags(t.Resource, t.now); err != nil {
			return err
		}
	}
	t.Acts = t.Acts || distOf(t.Turn) != nil
	if t.postpones() {
		return nil
	}
	t.OnlyMeta = t.partAlone() && t.now.SameContent(t.want)
	t.Begin()
	t.judge()
	t.describeMove()
	t.describePackage()
	if len(t.Step.Glyphs) == 0 && !t.parted {
		t.Step, t.Acts = nil, false
		t.Seen, t.Leaves = t.now, t.onHost
		return nil
	}
	t.displace()
	t.displaceEdited()
	t.keepLost()
	t.Replacement = &swap.Replacement{Path: t.Resource, From: t.onHost, To: want, Temp: swap.TempName(), Tests: t.tests()}
	if len(t.Replacement.Tests) > 0 {
		t.Replacement.Temp += extension(t.Resource) // some validators detect the format by the extension
	}
	if err := t.recordAsideWas(); err != nil {
		return err
	}
	t.describeTests(t.Replacement)
	if t.simple() {
		t.Seen, t.Leaves = &t.Replacement.From, &t.Replacement.To
	} else {
		t.Seen, t.Leaves = t.sight(), want
	}
	t.Step.After = t.record()
	t.KeptAsParent = t.keepsDir()
	return nil
}

// encodeStep stores the path's current state and its expected new state in t.Step, for the journal.
func encodeStep(t *port.Turn) {
	now := host.Stored(t.Replacement.From)
	if t.OnlyMeta {
		now = host.Fingerprint(now)
	}
	t.Step.Inverse = now.JSON()
	want := t.Replacement.To
	exp := expectation{Node: want, Temp: t.Replacement.Temp, AsideWas: t.Replacement.AsideWas}
	if writesOverEdited(t) {
		exp.Node = host.Stored(want)
	}
	for _, up := range t.Replacement.Parents {
		exp.Parents = append(exp.Parents, swap.ParentRecord{Path: host.Bytes(up.Path), Node: up.Node})
	}
	if dist := distOf(t); dist != nil {
		exp.Dist = &removedFile{Path: host.Bytes(dist.Path), Node: host.Stored(dist.From), Temp: dist.Temp}
	}
	t.Step.Expect = encodeExpectation(exp)
}

// record returns the journal's new record of the path, or nil if no glyph manages the path any more.
func (t *turn) record() *state.Record {
	if t.leavesNoLayers() {
		return nil
	}
	made := t.made
	var layers []state.Layer
	if t.base != nil {
		layer := *t.base
		layer.Changed = layer.Changed || t.surface.baseChanged() || t.baseActs()
		if t.beneath.Type == host.File {
			t.Beneath = new(t.beneath)
		}
		beneath := host.Stored(t.beneath)
		if t.want.Aside != "" {
			beneath.Aside = "" // the purged directory is being renamed back
		}
		layer.Inverse = encodeBase(baseInverse{Beneath: beneath, Made: t.made})
		layers = append(layers, layer)
		made = false
	}
	if t.part != nil {
		layers = append(layers, *t.part)
	}
	layers = append(layers, t.edits...)
	left := port.PathAfter{Node: host.Fingerprint(t.want), Made: made}
	after := encodeAfter(recordAfter{PathAfter: left, Shipped: t.surface.shipped})
	return &state.Record{Sort: t.Sort, Resource: t.Resource, Found: t.foundText(), After: after, Layers: layers}
}

// foundText returns the path's original state as JSON, for its record.
func (t *turn) foundText() json.RawMessage {
	found := t.surface.found
	switch {
	case t.surface.record == nil:
		found = t.foundNow()
	case !t.today.Follows():
		return t.surface.record.Found
	}
	if !t.OnlyMeta {
		found = host.Stored(found)
	}
	return found.JSON()
}

// foundNow returns the state that an undo must restore, for a path that golem starts to manage. That is its current state,
// or "absent" for a directory that golem itself created as a parent.
func (t *turn) foundNow() host.Node {
	if t.inherits() {
		return host.Nothing()
	}
	return t.withProvenance(t.now)
}

// inherits reports whether the path is a directory that golem created as a parent, and that no glyph has managed yet.
// If a glyph now declares it, undoing that glyph deletes it.
func (t *turn) inherits() bool {
	body, ok := t.w.MadeDir(t.Resource)
	return t.Record == nil && ok && body.Made
}

// baseActs reports whether the declared file, directory or link differs from the path as it is now, or as it was before
// golem. Edits are ignored.
func (t *turn) baseActs() bool {
	return host.Differs(t.bare, t.unedited) != "" || host.Differs(t.beneath, t.unedited) != ""
}

// displace schedules a backup before golem overwrites or deletes content that was changed by hand, and so exists
// nowhere else.
func (t *turn) displace() {
	mayLoseContent := t.Acts && (t.now.Type == host.File || t.now.Type == host.Link)
	if h := t.releasedFile(); h != nil && mayLoseContent {
		if !h.Entry.Left(t.now) && !place.IsOneOf(t.now, h.Entry.Beneath(), t.want) {
			t.Displaces = append(t.Displaces, port.KeptNote(t.Resource, t.now, "changed by hand since golem wrote it"))
		}
		return
	}
	if !mayLoseContent || t.surface.record == nil || t.surface.base == nil {
		return
	}
	if !place.IsOneOf(t.now, t.left(), t.surface.under, t.surface.found, t.want) {
		t.Displaces = append(t.Displaces, port.KeptNote(t.Resource, t.now, "changed by hand since golem wrote it"))
	}
}

// keepLost schedules backups of the lines that undoing the edits would lose: original lines whose position no longer
// exists, and text that somebody wrote over an edit.
func (t *turn) keepLost() {
	if t.surface.base != nil {
		return // displace backs up the whole file
	}
	for i, off := range t.peels {
		lost := slices.Concat(off.Lost, t.strays[t.surface.edits[i].Key])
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

// leave stops managing a path without changing it, because golem must not replace its current state. The original
// cannot be restored, and is kept as a backup.
func (t *turn) leave() error {
	t.want, t.unedited, t.bare = t.now, t.now, t.now
	t.Begin()
	why, lost := fmt.Sprintf("there is a %s now that golem did not create", t.now.Type), host.PlaceTaken(t.now.Type)
	if t.now.Type == host.Dir && declaresAbsent(t.surface.base) {
		why = "a directory is in its place" // which may be a parent that golem created
	}
	if t.now.Type == host.Absent {
		why = place.MovedOff(t.w, t.Resource)
		lost = place.NotRestored + why
	}
	reason := "left as it is: " + why
	if found := t.surface.found; found.Type == host.Link || (found.Type == host.File && found.Blob != "") {
		t.Displaces = append(t.Displaces, port.KeptNote(t.Resource, found, lost))
		reason += "; the original is kept as a backup"
	}
	if aside := t.asideText(t.surface.under); aside != "" {
		reason += "; the original is in " + aside
	}
	for _, layer := range t.dropped() {
		if t.movesAway(layer) {
			continue
		}
		t.Undeclare(kindOf(layer.Glyph), layer.Key, layer.Glyph, port.Change{Effect: port.EffectForget, Reason: reason}, false)
	}
	t.Replacement = &swap.Replacement{Path: t.Resource, From: t.onHost, To: t.onHost, Temp: swap.TempName()}
	t.Seen, t.Leaves = t.now, t.onHost
	return nil
}

// dropped returns the journal's entries for the glyphs that are being undone, newest first. A glyph that has no entry
// any more, like an edit that was removed with its file, gets a placeholder with Changed false.
func (t *turn) dropped() []state.Layer {
	var gone []state.Layer
	found := map[scrolls.Key]bool{}
	if t.surface.record != nil {
		for i := len(t.surface.record.Layers) - 1; i >= 0; i-- {
			if layer := t.surface.record.Layers[i]; t.Drop[layer.Key] != nil {
				gone = append(gone, layer)
				found[layer.Key] = true
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(t.Drop)) {
		if !found[key] {
			gone = append(gone, state.Layer{Key: key, Lineage: t.Lineage, Glyph: t.Drop[key]})
		}
	}
	return gone
}

// postpones defers the removal of a directory that golem created to the end of the run, and reports whether it did so.
func (t *turn) postpones() bool {
	removesDir := t.now.Type == host.Dir && t.want.Type == host.Absent
	undoesDir := removesDir && t.leavesNoLayers() && t.surface.base != nil
	if t.LastWave || !undoesDir || t.w.Needed(t.Resource) {
		return false
	}
	if onLeavingMount(t.w, t.Resource) {
		t.LastWave = true // the end-of-run cleanup comes after the unmount, so do its job now: remove the directory if empty
		return false
	}
	t.postpone()
	return true
}

// postpone defers this change to the cleanup at the end of the run.
func (t *turn) postpone() {
	t.Postpone, t.Acts = true, false
	t.Seen, t.Leaves = t.now, t.onHost
}

// keepsDir reports whether a directory that golem created must outlive its glyph, because it still contains managed paths.
func (t *turn) keepsDir() bool {
	isCreatedDir := t.now.Type == host.Dir && t.surface.baseChanged() && t.surface.under.Type == host.Absent
	return t.Step.After == nil && isCreatedDir && t.w.Needed(t.Resource)
}

// takesParentOver reports whether the path no longer counts as an automatically created parent directory: a glyph now
// manages it, or an undo restores a directory that existed before golem.
func takesParentOver(t *port.Turn) bool {
	isAbsent := func(r *state.Record) bool { return r != nil && isNothing(r.Layers[0].Glyph) }
	if t.Step.After == nil {
		return t.Replacement.To.Type == host.Dir && isAbsent(t.Step.Before) && slices.ContainsFunc(t.Changes, restores)
	}
	return t.Replacement.To.Type != host.Dir || !isAbsent(t.Step.After)
}

func restores(c port.Change) bool { return c.Effect == port.EffectRestore }

// updateLedger updates the journal's list of automatically created parent directories. A directory leaves the list when
// a glyph declares it. It joins the list, with a parent's usual mode and owner, when its glyph is removed while it still
// contains managed paths.
func updateLedger(w *port.World, t *port.Turn) error {
	dir := t.Resource
	if !t.KeptAsParent {
		if _, ok := w.MadeDir(dir); ok && takesParentOver(t) {
			t.SetLedger(w, dir, nil)
		}
		return nil
	}
	above, _ := host.Split(dir)
	up, err := w.Look(above)
	if err != nil {
		return err
	}
	node := port.ParentNode(w.Host, up)
	body := port.LedgerBody{Made: true, Node: node}
	if n, ok := archives.DeclaredDir(w, dir); ok {
		node, body.Node = n, host.Node{Type: host.Dir, Mode: n.Mode, UID: host.Any, GID: host.Any, Flags: host.Any}
	}
	t.Acts = host.Differs(t.Replacement.From, node) != ""
	t.Replacement.To, t.Leaves = node, node
	t.SetLedger(w, dir, &body)
	for i := range t.Changes {
		t.Changes[i].Effect = port.EffectWrite
		t.Changes[i].Verb = "change"
		if !t.Acts {
			t.Changes[i].Verb = "forget"
		}
		t.Changes[i].Reason = "stays, because it holds managed files"
		t.Changes[i].After = map[string]any{"type": string(host.Dir), "mode": fmt.Sprintf("%04o", node.Mode)}
	}
	return nil
}
