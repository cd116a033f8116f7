package paths

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"golem/reconcilers/entry"
	"golem/reconcilers/host"
	"golem/reconcilers/paths/internal/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// build computes t.want, the desired state of the path: first the file, directory or link as a whole, then the edits of
// its content, then a separately declared mode and owner.
func (t *turn) build() error {
	if err := t.makeBase(); err != nil {
		return err
	}
	if err := t.putEdits(); err != nil {
		return err
	}
	if err := t.putPart(); err != nil {
		return err
	}
	t.restoreTime()
	return nil
}

// makeBase computes the desired state of the path before any edits are applied.
func (t *turn) makeBase() error {
	if t.base != nil {
		kind := kindOf(t.base.Glyph)
		var was *scrolls.Glyph
		if t.surface.base != nil {
			was = t.surface.base.Glyph
		}
		want, err := kind.Base.Make(t.w, t.base.Glyph, was, t.beneath, t.metadataSource())
		if err != nil {
			return err
		}
		if want.Type != host.Link && want.GID == host.Any {
			want.GID = newGroup(t.w, &t.Request)
		}
		if want.Type == host.Dir && t.now.Type == host.Absent {
			want.Aside = t.beneath.Aside
		}
		want = t.w.Host.EvenOut(t.Resource, want, t.now)
		t.want, t.unedited = want, want
		return nil
	}
	t.want = t.beneath
	if t.surface.base == nil && t.now.Type == host.File && t.beneath.Type == host.File {
		t.want.Mtime = 0
	}
	if t.hasInitial() {
		if err := t.putInitial(); err != nil {
			return err
		}
	}
	t.unedited = t.want
	return nil
}

// metadataSource returns the node whose mode and owner are kept if the glyph does not declare them.
func (t *turn) metadataSource() host.Node {
	n := t.bare
	switch parent, _ := t.w.MadeDir(t.Resource); {
	case t.inherits() && parent.Node.UID == host.Any:
		return host.Nothing() // an archive made the directory; its mode and owner do not count here
	case t.releasedFile() != nil:
		return t.beneath // likewise for a file from an archive
	case t.inherits() && t.w.Leads(t.base.Key, t.Resource):
		// golem created this directory earlier as a parent, and now a glyph declares it. Give it the owner and group that the
		// glyph would give a new directory, unless somebody has changed them by hand.
		if n.UID == parent.Node.UID {
			n.UID = t.w.Host.UID
		}
		if n.GID == parent.Node.GID {
			n.GID = host.Any
		}
	}
	return n
}

// putEdits applies the edits to the desired file, oldest first, and stores their undo data in t.edits.
func (t *turn) putEdits() error {
	t.dropForeignEdits()
	if len(t.edits) == 0 || t.leavesIdleEdits() {
		return nil
	}
	content, made := []byte{}, t.made
	missing := t.want.Type == host.Absent
	switch t.want.Type {
	case host.File:
		data, err := readContent(t.w, t.Resource, t.want)
		if err != nil {
			return err
		}
		content = data
	case host.Absent:
		t.want = t.newFile()
		t.made = true
	default:
		return fmt.Errorf("edit %s: it is a %s, not a file", host.Quoted(t.Resource), t.want.Type)
	}
	if t.putRevalued(content) {
		return nil
	}
	if err := t.putAll(content); err != nil {
		return err
	}
	for i, put := range memoOf(t.Turn).puts {
		missing = missing && !put.Changed
		layer := &t.edits[i]
		if isLater(layer) {
			continue
		}
		layer.Changed = layer.Changed || put.Changed
		if !bytes.Equal(layer.Inverse, put.Inverse) { // keep an equal slice, to share its memory with earlier records
			layer.Inverse = put.Inverse
		}
		t.markStrays(layer)
	}
	if missing { // no edit needs the file to exist
		t.want, t.made = host.Nothing(), made
		return nil
	}
	if edited := t.want.With(memoOf(t.Turn).all); edited.Hash != t.want.Hash || t.want.Type == host.Absent {
		edited.Mtime = 0
		t.want = edited
	}
	return nil
}

// leavesIdleEdits reports whether an undo can skip reapplying the path's other edits. It can if the file was missing when
// they were applied, they changed nothing, and this run removes them too. Reapplying them could change a file that has
// appeared since, for example because its directory was restored.
func (t *turn) leavesIdleEdits() bool {
	neverHadFile := !t.hasBase() && t.surface.found.Type == host.Absent && !t.made
	return len(t.Set) == 0 && neverHadFile &&
		!slices.ContainsFunc(t.edits, func(l state.Layer) bool { return l.Changed || t.w.InForce(l.Key) != nil })
}

// putAll applies the edits to content in order. It reuses results that this run has cached for the same content.
func (t *turn) putAll(content []byte) error {
	r := memoOf(t.Turn)
	r.on, r.layer, r.hints, r.puts = t.want, slices.Clone(t.edits), nil, nil
	at := t.anchors(content)
	for i := range t.edits {
		if was := t.edits[i].Glyph.MovedFrom; t.Drop[was] != nil {
			at.rename(was, t.edits[i].Key)
		}
		r.hints = append(r.hints, at.tail(t.edits[i].Key, content))
	}
	if p := t.planned(); t.NoDiff && p.putsAgain(t.want, t.edits, r.hints) {
		r.puts, r.all = p.puts, p.all
		return nil
	}
	n, content := t.resume(at, content)
	r.puts = make([]port.PutResult, n, len(t.edits))
	if n > 0 {
		copy(r.puts, t.last().puts)
	}
	showsDiff := t.editsWithDiff()
	var adder edit.LineAdder
	for i := range t.edits[n:] {
		if err := t.ctx.Err(); err != nil {
			return err
		}
		layer := &t.edits[n+i]
		if err := edit.CheckEndings(layer.Glyph, content); err != nil && t.wasAt(layer.Glyph) < 0 { // tolerate an edit that an older golem applied
			return t.editError(layer.Glyph, err)
		}
		hint := at.tail(layer.Key, content)
		put, quickly := adder.Put(layer.Glyph, content, hint)
		if !quickly {
			var err error
			if put, err = kindOf(layer.Glyph).Edit.Put(t.toPut(layer), slices.Clip(content), hint); err != nil {
				return t.editError(layer.Glyph, err)
			}
		}
		switch {
		case !put.Changed || !showsDiff[layer.Key]:
		case quickly:
			t.diffs[layer.Key] = adder.Diff(t.diffContext(), content)
		default:
			t.diffs[layer.Key] = t.editDiff(content, put.Content)
		}
		at.move(layer.Key, content, put.Content)
		content = put.Content
		if !quickly { // the fast path's results can keep their content, because they share one buffer
			put.Content = nil
			if t.Shares {
				put.Sum = host.FileNode(content).Hash
			}
		}
		r.puts = append(r.puts, put)
	}
	r.all = host.FileNode(slices.Clip(content))
	return t.checkRanges(content)
}

// toPut returns the glyph with which to reapply an edit. The edit keeps its previous formatting, like its quotes, unless
// the declaration of the whole file has changed. It then follows the style of the new content.
func (t *turn) toPut(layer *state.Layer) *scrolls.Glyph {
	if !sameOptionalLayer(t.base, t.surface.base) {
		return layer.Glyph
	}
	return edit.AsPut(layer)
}

// editChanges reports whether applying the edit changed the content.
func (t *turn) editChanges(key scrolls.Key) bool {
	r := memoOf(t.Turn)
	i := t.is.of(key, t.edits)
	if i >= 0 && t.revalued != nil {
		return !sameLayer(t.surface.edits[i], t.edits[i])
	}
	return i >= 0 && i < len(r.puts) && r.puts[i].Changed
}

// putDiff returns the diff that results from applying one edit.
func (t *turn) putDiff(key scrolls.Key) string {
	if diff, made := t.diffs[key]; made || t.NoDiff || !t.editChanges(key) {
		return diff
	}
	if t.revalued != nil {
		return t.editDiff(t.now.Data, t.revalued.content)
	}
	r, i := memoOf(t.Turn), t.is.of(key, t.edits)
	// The cached result has no diff. Replay the edits to get the text before and after this edit.
	content, err := readContent(t.w, t.Resource, r.on)
	for j := 0; err == nil; j++ {
		g := t.toPut(&t.edits[j])
		var put port.PutResult
		if put, err = kindOf(g).Edit.Put(g, content, r.hints[j]); err == nil && j == i {
			return t.editDiff(content, put.Content)
		}
		content = put.Content
	}
	return "" // not expected: the same edits were applied to the same content before
}

// keepsOrder reports whether an edit stays declared, and it and the edits applied before it keep their order of application.
func (t *turn) keepsOrder(key scrolls.Key) bool {
	if t.steady == nil {
		t.steady = map[scrolls.Key]bool{}
		before, after := staying(t.surface.edits, t.edits), staying(t.edits, t.surface.edits)
		for i, key := range before {
			if key != after[i] {
				break
			}
			t.steady[key] = true
		}
	}
	return t.steady[key]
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

// editsWithDiff returns the set of edits for which the plan shows a diff.
func (t *turn) editsWithDiff() map[scrolls.Key]bool {
	showsDiff := map[scrolls.Key]bool{}
	for _, g := range t.Set {
		showsDiff[g.Key] = !t.NoDiff
	}
	return showsDiff
}

// editError adds the file's path and the glyph to the error from applying an edit.
func (t *turn) editError(g *scrolls.Glyph, err error) error {
	if ae, ok := errors.AsType[*port.AttrError](err); ok {
		sep := ","
		if place, ok := errors.AsType[*entry.PlaceError](ae.Err); ok && place.Line == 0 {
			sep = ":" // the error is about the whole file
		}
		return &port.AttrError{Glyph: g, Attr: ae.Attr, Summary: ae.Summary, Err: fmt.Errorf("%s%s %w", host.Quoted(t.Resource), sep, err)}
	}
	return fmt.Errorf("edit %s: %w", host.Quoted(t.Resource), err)
}

// dropForeignEdits forgets other scrolls' edits of a file that is being replaced, as when an undo restores a link there.
// The next apply of those scrolls resolves the path again.
func (t *turn) dropForeignEdits() {
	if t.want.Type == host.File || t.want.Type == host.Absent {
		return
	}
	t.edits = slices.DeleteFunc(t.edits, func(l state.Layer) bool { return l.Lineage != t.Lineage })
	if t.part != nil && t.part.Lineage != t.Lineage {
		t.part = nil
	}
}

// newFile returns the empty file that edits start from if the path is missing: mode 0644, owned by golem's own user.
func (t *turn) newFile() host.Node {
	n := host.FileNode(nil)
	n.Mode, n.UID, n.GID = host.DefaultFileMode, t.w.Host.UID, newGroup(t.w, &t.Request)
	return n
}

// newGroup returns the group that the kernel assigns when golem creates the requested path: golem's own group, or that
// of the parent directory if it has the setgid bit at that point of the run.
func newGroup(w *port.World, r *port.Request) int {
	dir, _ := host.Split(r.Resource)
	n, err := w.Look(dir)
	for _, key := range w.Claims(dir) {
		g := w.InForce(key)
		isDeclaredDir := g != nil && kindOf(g) == &DirectoryKind
		if isDeclaredDir && len(r.Set) > 0 && w.Before(key, r.Set[0].Key) { // a plan has not applied the earlier glyph
			n, err = declared(w, g, kindOf(g), dir), nil
		}
	}
	isSetgidDir := n.Type == host.Dir && n.Mode != host.Any && n.Mode&0o2000 != 0
	if err == nil && isSetgidDir {
		return n.GID
	}
	return w.Host.GID
}

// restoreTime gives the file its original modification time if it gets its original bytes back.
func (t *turn) restoreTime() {
	hasOriginalFile := t.surface.record != nil && t.surface.found.Type == host.File
	writesContent := t.want.Type == host.File && t.now.Hash != t.want.Hash
	if hasOriginalFile && writesContent && t.want.Hash == t.surface.found.Hash {
		t.want.Mtime = t.surface.found.Mtime
	}
}
