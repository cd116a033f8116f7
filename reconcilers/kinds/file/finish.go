package file

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/archive"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/state"
)

// finish converts the desired state into a file system operation (t.Replacement) and its journal entry (t.Step). t.Step
// is nil if no requested glyph is affected. Capture later adds the path's old and new state to it.
func (t *turn) finish() error {
	t.takeResults()
	want := t.seen.withParent(t.seen.regrant(t.want.final))
	t.Acts = host.Differs(t.seen.onHost, want) != ""
	if t.Acts {
		if err := host.CheckFlags(t.Resource, t.seen.current); err != nil {
			return err
		}
	}
	t.Acts = t.Acts || distOf(t.Turn) != nil
	if t.postpones() {
		return nil
	}
	t.OnlyMeta = t.seen.partAlone() && t.seen.current.SameContent(t.want.final)
	redactor := newRedactor(t.seen, &t.want)
	entries := describe(t.seen, &t.want, redactor, t.Acts)
	t.takeEntries(entries)
	if len(t.Step.Glyphs) == 0 && !entries.parted {
		t.Step, t.Acts = nil, false
		t.Harms = entryHarms(t.Turn, t.edits, &t.seen.current)
		t.Seen, t.Leaves = t.seen.current, t.seen.onHost
		return nil
	}
	t.displace()
	t.displaceEdited()
	t.keepLost()
	t.Replacement = &replace.Replacement{Path: t.Resource, From: t.seen.onHost, To: want, Temp: replace.TempName(), Tests: t.tests(redactor)}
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
		t.Seen, t.Leaves = t.seen.sight(), want
	}
	t.Step.After = t.record()
	t.KeptAsParent = t.keepsDir()
	return nil
}

// takeResults copies to the turn those results of the observer and the builder that the engine or a later phase needs.
func (t *turn) takeResults() {
	t.Awaits, t.WentEarlier = t.want.awaitsFile, t.seen.wentEarlier
	if t.want.revalued != nil {
		workOf(t.Turn).revalued = t.want.revalued
	}
	packaged := t.seen.packaged
	if packaged == (packageWork{}) {
		return
	}
	workOf(t.Turn).packageWork = packaged
	if packaged.backup != nil {
		t.Displaces = append(t.Displaces, *packaged.backup)
	}
	if packaged.updates {
		t.Lost = append(t.Lost, t.seen.original) // save it in the journal, for a later undo and for a rollback
	}
	if packaged.dist != nil {
		t.Touches = append(t.Touches, packaged.dist.Path)
	}
}

func (t *turn) takeEntries(d description) {
	t.Step, t.Changes, t.Noops, t.Warnings = d.step, d.changes, d.noops, d.warnings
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
		exp.Parents = append(exp.Parents, replace.ParentRecord{Path: host.Bytes(up.Path), Node: up.Node})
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
	made := t.want.made
	var layers []state.Layer
	if t.base != nil {
		layer := *t.base
		layer.Changed = layer.Changed || t.recorded.baseChanged() || t.baseActs()
		if t.seen.original.Type == host.File {
			t.Beneath = new(t.seen.original)
		}
		beneath := host.Stored(t.seen.original)
		if t.want.final.Aside != "" {
			beneath.Aside = "" // the purged directory is being renamed back
		}
		layer.Inverse = encodeBase(baseInverse{Beneath: beneath, Made: t.want.made})
		layers = append(layers, layer)
		made = false
	}
	if t.part != nil {
		layers = append(layers, *t.part)
	}
	if layers == nil {
		layers = slices.Clip(t.edits) // already the builder's copy
	} else {
		layers = append(layers, t.edits...)
	}
	left := port.PathAfter{Node: host.Fingerprint(t.want.final), Made: made}
	after := encodeAfter(recordAfter{PathAfter: left, Shipped: t.recorded.shipped})
	return &state.Record{Sort: t.Sort, Resource: t.Resource, Found: t.foundText(), After: after, Layers: layers}
}

// foundText returns the path's original state as JSON, for its record.
func (t *turn) foundText() json.RawMessage {
	found := t.recorded.beforeGolem
	switch {
	case t.recorded.record == nil:
		found = t.seen.foundNow()
	case !t.seen.today.Follows():
		return t.recorded.record.Found
	}
	if !t.OnlyMeta {
		found = host.Stored(found)
	}
	return found.JSON()
}

// baseActs reports whether the declared file, directory or link differs from the path as it is now, or as it was before
// golem. Edits are ignored.
func (t *turn) baseActs() bool {
	return host.Differs(t.seen.withoutEdits, t.want.withoutEdits) != "" || host.Differs(t.seen.original, t.want.withoutEdits) != ""
}

// leave stops managing a path without changing it, because golem must not replace its current state. The original
// cannot be restored, and is kept as a backup.
func (t *turn) leave() {
	why, lost := fmt.Sprintf("there is a %s now that golem did not create", t.seen.current.Type), host.PlaceTaken(t.seen.current.Type)
	if t.seen.current.Type == host.Dir && declaresAbsent(t.recorded.base) {
		why = "a directory is in its place" // which may be a parent that golem created
	}
	if t.seen.current.Type == host.Absent {
		why = place.MovedOff(t.w, t.Resource)
		lost = place.NotRestored + why
	}
	reason := "left as it is: " + why
	if found := t.recorded.beforeGolem; found.Type == host.Link || (found.Type == host.File && found.Blob != "") {
		t.Displaces = append(t.Displaces, port.KeptNote(t.Resource, found, lost))
		reason += "; the original is kept as a backup"
	}
	if aside := t.seen.asideText(t.recorded.beforeBase); aside != "" {
		reason += "; the original is in " + aside
	}
	t.takeEntries(describeLeaving(t.seen, reason))
	t.Replacement = &replace.Replacement{Path: t.Resource, From: t.seen.onHost, To: t.seen.onHost, Temp: replace.TempName()}
	t.Seen, t.Leaves = t.seen.current, t.seen.onHost
}

// postpones defers the removal of a directory that golem created to the end of the run, and reports whether it did so.
func (t *turn) postpones() bool {
	removesDir := t.seen.current.Type == host.Dir && t.want.final.Type == host.Absent
	undoesDir := removesDir && t.leavesNoLayers() && t.recorded.base != nil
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
	t.Seen, t.Leaves = t.seen.current, t.seen.onHost
}

// keepsDir reports whether a directory that golem created must outlive its glyph, because it still contains managed paths.
func (t *turn) keepsDir() bool {
	isCreatedDir := t.seen.current.Type == host.Dir && t.recorded.baseChanged() && t.recorded.beforeBase.Type == host.Absent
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
	if n, ok := archive.DeclaredDir(w, dir); ok {
		node, body.Node = n, host.Node{Type: host.Dir, Mode: n.Mode, UID: host.Any, GID: host.Any, Flags: host.Any}
	}
	t.Acts = host.Differs(t.Replacement.From, node) != ""
	t.Replacement.To, t.Leaves = node, node
	t.SetLedger(w, dir, &body)
	const reason = "stays as long as it holds managed files"
	for i := range t.Step.Glyphs {
		t.Step.Glyphs[i].Reason, t.Step.Glyphs[i].Changed = reason, t.Acts
	}
	for i := range t.Changes {
		t.Changes[i].Effect = port.EffectWrite
		t.Changes[i].Verb = "change"
		if !t.Acts {
			t.Changes[i].Verb = "forget"
		}
		t.Changes[i].Reason = reason
		t.Changes[i].After = map[string]any{"type": string(host.Dir), "mode": fmt.Sprintf("%04o", node.Mode)}
	}
	return nil
}

// recordAsideWas records the mode and owner of a purged directory that is about to be renamed back, for a rollback.
func (t *turn) recordAsideWas() error {
	if t.want.final.Aside == "" || t.seen.current.Type != host.Absent {
		return nil
	}
	dir, _ := host.Split(t.Resource)
	n, err := t.w.Host.Observe(t.w.Dirs, path.Join(dir, t.want.final.Aside), 0)
	if err == nil && n.Type == host.Dir {
		t.Replacement.AsideWas = new(host.Stored(n))
	}
	return err
}
