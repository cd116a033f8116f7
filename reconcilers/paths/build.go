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

// build works out what is to stand at the path: first the base, then the edits on it.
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

// makeBase works out what is to stand there before the edits are put on.
func (t *turn) makeBase() error {
	if t.base != nil {
		kind := kindOf(t.base.Glyph)
		var was *scrolls.Glyph
		if t.surface.base != nil {
			was = t.surface.base.Glyph
		}
		want, err := kind.Base.Make(t.w, t.base.Glyph, was, t.beneath, t.standing())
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

// standing returns whose mode and owner stay where the base declares none.
func (t *turn) standing() host.Node {
	n := t.bare
	switch parent, _ := t.w.MadeDir(t.Resource); {
	case t.inherits() && parent.Node.UID == host.Any:
		return host.Nothing() // an archive made the directory; its mode and owner do not count here
	case t.releasedFile() != nil:
		return t.beneath // nor do those of an archive's file
	case t.inherits() && t.w.Leads(t.base.Key, t.Resource):
		// This scroll alone would have made the directory, and no parent. Only what somebody set by hand stays.
		if n.UID == parent.Node.UID {
			n.UID = t.w.Host.UID
		}
		if n.GID == parent.Node.GID {
			n.GID = host.Any
		}
	}
	return n
}

// putEdits puts the edits on the wanted file, the oldest first, and notes the new inverse of each.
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
		if !bytes.Equal(layer.Inverse, put.Inverse) { // else the records of all turns share one copy
			layer.Inverse = put.Inverse
		}
	}
	if missing { // none of them needs a file
		t.want, t.made = host.Nothing(), made
		return nil
	}
	if edited := t.want.With(memoOf(t.Turn).all); edited.Hash != t.want.Hash || t.want.Type == host.Absent {
		edited.Mtime = 0
		t.want = edited
	}
	return nil
}

// leavesIdleEdits reports whether the turn only undoes, and the edits that remain found no file, created none, and go later in the
// run. They are not put on a file that has come since, as with a directory that lay aside.
func (t *turn) leavesIdleEdits() bool {
	return len(t.Set) == 0 && t.base == nil && t.surface.base == nil && t.surface.found.Type == host.Absent && !t.made &&
		!slices.ContainsFunc(t.edits, func(l state.Layer) bool { return l.Changed || t.w.InForce(l.Key) != nil })
}

// putAll puts the edits on content, each on the result of the one before. It takes over what the
// plan or the run's last turn worked out of the same bytes.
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
	told := t.told()
	var adder edit.LineAdder
	for i := range t.edits[n:] {
		if err := t.ctx.Err(); err != nil {
			return err
		}
		layer := &t.edits[n+i]
		if err := edit.CheckEndings(layer.Glyph, content); err != nil && t.wasAt(layer.Glyph) < 0 { // an older golem's edit stays
			return t.placed(layer.Glyph, err)
		}
		hint := at.tail(layer.Key, content)
		put, quickly := adder.Put(layer.Glyph, content, hint)
		if !quickly {
			var err error
			if put, err = kindOf(layer.Glyph).Edit.Put(t.toPut(layer), slices.Clip(content), hint); err != nil {
				return t.placed(layer.Glyph, err)
			}
		}
		switch {
		case !put.Changed || !told[layer.Key]:
		case quickly:
			t.diffs[layer.Key] = adder.Diff(t.diffContext(), content)
		default:
			t.diffs[layer.Key] = t.editDiff(content, put.Content)
		}
		at.move(layer.Key, content, put.Content)
		content = put.Content
		if !quickly { // else all share one text, which only grows
			put.Content = nil
			if t.Shares {
				put.Sum = host.FileNode(content).Hash
			}
		}
		r.puts = append(r.puts, put)
	}
	r.all = host.FileNode(slices.Clip(content))
	return nil
}

// toPut returns the glyph of an edit, spelled as it was last time. On another base it takes its style from that.
func (t *turn) toPut(layer *state.Layer) *scrolls.Glyph {
	if is, was := t.base, t.surface.base; (is == nil) != (was == nil) || is != nil && !sameLayer(*is, *was) {
		return layer.Glyph
	}
	return edit.AsPut(layer)
}

// putOn says whether an edit changed the content when it was put on.
func (t *turn) putOn(key scrolls.Key) bool {
	r := memoOf(t.Turn)
	i := t.is.of(key, t.edits)
	if i >= 0 && t.revalued != nil {
		return !sameLayer(t.surface.edits[i], t.edits[i])
	}
	return i >= 0 && i < len(r.puts) && r.puts[i].Changed
}

// putDiff returns the diff that an edit made when it was put on.
func (t *turn) putDiff(key scrolls.Key) string {
	if diff, made := t.diffs[key]; made || t.NoDiff || !t.putOn(key) {
		return diff
	}
	if t.revalued != nil {
		return t.editDiff(t.now.Data, t.revalued.content)
	}
	r, i := memoOf(t.Turn), t.is.of(key, t.edits)
	// An earlier turn put the edit on and made no diff. The texts before and after are made again.
	content, err := readContent(t.w, t.Resource, r.on)
	for j := 0; err == nil; j++ {
		g := t.toPut(&t.edits[j])
		var put port.PutResult
		if put, err = kindOf(g).Edit.Put(g, content, r.hints[j]); err == nil && j == i {
			return t.editDiff(content, put.Content)
		}
		content = put.Content
	}
	return "" // there is no error: the edit was put on the same bytes before
}

// steadies says whether an edit stays, with the same edits before it as it had.
func (t *turn) steadies(key scrolls.Key) bool {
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

// staying returns the keys of the layers that are also among others.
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

// told returns the edits that the plan shows a diff of.
func (t *turn) told() map[scrolls.Key]bool {
	told := map[scrolls.Key]bool{}
	for _, g := range t.Set {
		told[g.Key] = !t.NoDiff
	}
	return told
}

// placed adds the file and the glyph to the error of an edit that cannot be put on.
func (t *turn) placed(g *scrolls.Glyph, err error) error {
	if ae, ok := errors.AsType[*port.AttrError](err); ok {
		sep := ","
		if place, ok := errors.AsType[*entry.PlaceError](ae.Err); ok && place.Line == 0 {
			sep = ":" // the error is about the whole file
		}
		return &port.AttrError{Glyph: g, Attr: ae.Attr, Summary: ae.Summary, Err: fmt.Errorf("%s%s %w", host.Quoted(t.Resource), sep, err)}
	}
	return fmt.Errorf("edit %s: %w", host.Quoted(t.Resource), err)
}

// dropForeignEdits drops the edits of other lineages if their file goes, and the link or directory
// that it had replaced comes back. The next run of their lineage puts them where that leads.
func (t *turn) dropForeignEdits() {
	if t.want.Type == host.File || t.want.Type == host.Absent {
		return
	}
	t.edits = slices.DeleteFunc(t.edits, func(l state.Layer) bool { return l.Lineage != t.Lineage })
	if t.part != nil && t.part.Lineage != t.Lineage {
		t.part = nil
	}
}

// newFile returns the empty file that an edit makes: mode 0644, owned by golem's own user.
func (t *turn) newFile() host.Node {
	n := host.FileNode(nil)
	n.Mode, n.UID, n.GID = host.DefaultFileMode, t.w.Host.UID, newGroup(t.w, &t.Request)
	return n
}

// newGroup returns the group that the system gives to what golem makes at a path. That is golem's own
// group, or the directory's if that has the setgid bit by then.
func newGroup(w *port.World, r *port.Request) int {
	dir, _ := host.Split(r.Resource)
	n, err := w.Look(dir)
	for _, key := range w.Claims(dir) {
		g := w.InForce(key)
		if g != nil && kindOf(g) == &DirectoryKind && len(r.Set) > 0 && w.Before(key, r.Set[0].Key) { // in a plan, which enacts nothing in between
			n, err = declared(w, g, kindOf(g), dir), nil
		}
	}
	if err == nil && n.Type == host.Dir && n.Mode != host.Any && n.Mode&0o2000 != 0 {
		return n.GID
	}
	return w.Host.GID
}

// restoreTime gives the file its original modification time if it gets its original bytes back.
func (t *turn) restoreTime() {
	if t.want.Type == host.File && t.surface.record != nil && t.surface.found.Type == host.File &&
		t.want.Hash == t.surface.found.Hash && t.now.Hash != t.want.Hash {
		t.want.Mtime = t.surface.found.Mtime
	}
}
