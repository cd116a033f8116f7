package file

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/kinds/file/formats"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A builder applies the declared layers to a path's original.
type builder struct {
	request
	stack // a copy, into which the builder writes the layers' undo data
	seen  *observed
	memo  *memo // nil unless the path has edits
	want  desired
}

func newBuilder(seen *observed) builder {
	layers := seen.stack
	layers.edits = slices.Clone(layers.edits)
	if layers.part != nil {
		layers.part = new(*layers.part)
	}
	return builder{request: seen.request, stack: layers, seen: seen, memo: seen.memo, want: desired{made: seen.made, revalued: seen.revalued}}
}

// build returns the desired state of a path: first the file, directory or link as a whole, then the edits of its content,
// then a separately declared mode and owner.
func build(seen *observed) (desired, error) {
	b := newBuilder(seen)
	if err := b.makeBase(); err != nil {
		return desired{}, err
	}
	if err := b.putEdits(); err != nil {
		return desired{}, err
	}
	if err := b.limitInherited(); err != nil {
		return desired{}, err
	}
	if err := b.putPart(); err != nil {
		return desired{}, err
	}
	b.restoreTime()
	b.keepInode()
	b.want.stack = b.stack
	return b.want, nil
}

// makeBase computes the desired state of the path before any edits are applied.
func (b *builder) makeBase() error {
	if b.base != nil {
		kind := kindOf(b.base.Glyph)
		var was *scrolls.Glyph
		if b.recorded.base != nil {
			was = b.recorded.base.Glyph
		}
		want, err := kind.Base.Make(b.w, b.base.Glyph, was, b.seen.original, b.metadataSource())
		if err != nil {
			return err
		}
		want = b.setUsualMode(want, was)
		if want.Type != host.Link && want.GID == host.Any {
			want.GID = newGroup(b.w, b.Request)
		}
		if want.Type == host.Dir && b.seen.current.Type == host.Absent {
			want.Aside = b.seen.original.Aside
		}
		want = b.w.Host.EvenOut(b.Resource, want, b.seen.current)
		b.want.final, b.want.withoutEdits = want, want
		return nil
	}
	b.want.final = b.seen.original
	if b.recorded.base == nil && b.seen.current.Type == host.File && b.seen.original.Type == host.File {
		b.want.final.Mtime = 0
	}
	if b.hasInitial() {
		if err := b.putInitial(); err != nil {
			return err
		}
	}
	b.want.withoutEdits = b.want.final
	return nil
}

// metadataSource returns the node whose mode and owner are kept if the glyph does not declare them.
func (b *builder) metadataSource() host.Node {
	n := b.seen.withoutEdits
	switch parent, _ := b.w.MadeDir(b.Resource); {
	case b.inherits() && parent.Node.UID == host.Any:
		return host.Nothing() // an archive made the directory; its mode and owner do not count here
	case b.releasedFile() != nil:
		return b.seen.original // likewise for a file from an archive
	case b.inherits() && b.w.Leads(b.base.Key, b.Resource):
		// golem created this directory earlier as a parent, and now a glyph declares it. Give it the owner and group that the
		// glyph would give a new directory, unless somebody has changed them by hand.
		if n.UID == parent.Node.UID {
			n.UID = b.w.Host.UID
		}
		if n.GID == parent.Node.GID {
			n.GID = host.Any
		}
	}
	return n
}

// putEdits applies the edits to the desired file, oldest first, and stores their undo data in b.edits.
func (b *builder) putEdits() error {
	b.dropForeignEdits()
	if len(b.edits) == 0 || b.leavesIdleEdits() {
		return nil
	}
	content, made := []byte{}, b.want.made
	missing := b.want.final.Type == host.Absent
	switch b.want.final.Type {
	case host.File:
		data, err := readContent(b.w, b.Resource, b.want.final)
		if err != nil {
			return err
		}
		content = data
	case host.Absent:
		b.want.final = b.newFile()
		b.want.made = true
	default:
		return fmt.Errorf("edit %s: it is a %s, not a file", host.Quoted(b.Resource), b.want.final.Type)
	}
	if b.putRevalued(content) {
		return nil
	}
	if err := b.putAll(content); err != nil {
		return err
	}
	for i, put := range b.memo.puts {
		missing = missing && !put.Changed
		layer := &b.edits[i]
		if isLater(layer) {
			continue
		}
		layer.Changed = layer.Changed || put.Changed
		if !bytes.Equal(layer.Inverse, put.Inverse) { // keep an equal slice, to share its memory with earlier records
			layer.Inverse = put.Inverse
		}
		b.markStrays(layer)
	}
	if missing { // no edit needs the file to exist
		b.want.final, b.want.made = host.Nothing(), made
		return nil
	}
	if edited := b.want.final.With(b.memo.all); edited.Hash != b.want.final.Hash || b.want.final.Type == host.Absent {
		edited.Mtime = 0
		b.want.final = edited
	}
	return nil
}

// leavesIdleEdits reports whether an undo can skip reapplying the path's other edits. It can if the file was missing when
// they were applied, they changed nothing, and this run removes them too. Reapplying them could change a file that has
// appeared since, for example because its directory was restored.
func (b *builder) leavesIdleEdits() bool {
	neverHadFile := !b.hasBase() && b.recorded.beforeGolem.Type == host.Absent && !b.want.made
	return len(b.Set) == 0 && neverHadFile &&
		!slices.ContainsFunc(b.edits, func(l state.Layer) bool { return l.Changed || b.w.InForce(l.Key) != nil })
}

// putAll applies the edits to content in order. It reuses results that this run has cached for the same content.
func (b *builder) putAll(content []byte) error {
	r := b.memo
	r.on, r.layer, r.hints, r.puts = b.want.final, slices.Clone(b.edits), nil, nil
	at := b.anchors(content)
	for i := range b.edits {
		if was := b.edits[i].Glyph.MovedFrom; b.Drop[was] != nil {
			at.rename(was, b.edits[i].Key)
		}
		r.hints = append(r.hints, at.tail(b.edits[i].Key, content))
	}
	if p := b.seen.planned(); b.NoDiff && p.putsAgain(b.want.final, b.edits, r.hints) {
		r.puts, r.all = p.puts, p.all
		return nil
	}
	n, content := b.resume(at, content)
	r.puts = make([]port.PutResult, n, len(b.edits))
	if n > 0 {
		copy(r.puts, b.lastMemo.puts)
	}
	showsDiff := b.editsWithDiff()
	b.want.diffs = map[scrolls.Key]string{}
	var adder edit.LineAdder
	for i := range b.edits[n:] {
		if err := b.ctx.Err(); err != nil {
			return err
		}
		layer := &b.edits[n+i]
		// Tolerate the line endings for an edit that an older golem applied.
		if err := edit.CheckEndings(layer.Glyph, content); err != nil && b.seen.wasAt(layer.Glyph) < 0 {
			return b.editError(layer.Glyph, err)
		}
		hint := at.tail(layer.Key, content)
		put, quickly := adder.Put(layer.Glyph, content, hint)
		if !quickly {
			var err error
			if put, err = kindOf(layer.Glyph).Edit.Put(b.toPut(layer, &b.want), slices.Clip(content), hint); err != nil {
				return b.editError(layer.Glyph, err)
			}
		}
		switch {
		case !put.Changed || !showsDiff[layer.Key]:
		case quickly:
			b.want.diffs[layer.Key] = adder.Diff(b.seen.diffContext(), content)
		default:
			b.want.diffs[layer.Key] = b.seen.editDiff(content, put.Content)
		}
		at.move(layer.Key, content, put.Content)
		content = put.Content
		if !quickly { // the fast path's results can keep their content, because they share one buffer
			put.Content = nil
			if b.Shares {
				put.Sum = host.FileNode(content).Hash
			}
		}
		r.puts = append(r.puts, put)
	}
	r.all = host.FileNode(slices.Clip(content))
	return b.checkRanges(content)
}

// toPut returns the glyph with which to reapply an edit. The edit keeps its previous formatting, like its quotes, unless
// the declaration of the whole file has changed. It then follows the style of the new content.
func (s *stack) toPut(layer *state.Layer, want *desired) *scrolls.Glyph {
	g := layer.Glyph
	if sameOptionalLayer(s.base, s.recorded.base) {
		g = edit.AsPut(layer)
	}
	if want.withoutEdits.Type == host.Absent {
		return edit.InNewFile(g)
	}
	return g
}

// editsWithDiff returns the set of edits for which the plan shows a diff.
func (r *request) editsWithDiff() map[scrolls.Key]bool {
	showsDiff := map[scrolls.Key]bool{}
	for _, g := range r.Set {
		showsDiff[g.Key] = !r.NoDiff
	}
	return showsDiff
}

// editError adds the file's path and the glyph to the error from applying an edit.
func (r *request) editError(g *scrolls.Glyph, err error) error {
	if ae, ok := errors.AsType[*port.AttrError](err); ok {
		sep := ","
		if place, ok := errors.AsType[*formats.PlaceError](ae.Err); ok && place.Line == 0 {
			sep = ":" // the error is about the whole file
		}
		return &port.AttrError{Glyph: g, Attr: ae.Attr, Summary: ae.Summary, Err: fmt.Errorf("%s%s %w", host.Quoted(r.Resource), sep, err)}
	}
	return fmt.Errorf("edit %s: %w", host.Quoted(r.Resource), err)
}

// dropForeignEdits forgets other scrolls' edits of a file that is being replaced, as when an undo restores a link there.
// The next apply of those scrolls resolves the path again.
func (b *builder) dropForeignEdits() {
	if b.want.final.Type == host.File || b.want.final.Type == host.Absent {
		return
	}
	b.edits = slices.DeleteFunc(b.edits, func(l state.Layer) bool { return l.Lineage != b.Lineage })
	if b.part != nil && b.part.Lineage != b.Lineage {
		b.part = nil
	}
}

// newFile returns the empty file that edits start from if the path is missing, owned by golem's own user.
func (b *builder) newFile() host.Node {
	n := host.FileNode(nil)
	n.Mode, n.UID, n.GID = b.modeOfOwnFile(), b.w.Host.UID, newGroup(b.w, b.Request)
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
func (b *builder) restoreTime() {
	hasOriginalFile := b.recorded.record != nil && b.recorded.beforeGolem.Type == host.File
	writesContent := b.want.final.Type == host.File && b.seen.current.Hash != b.want.final.Hash
	if hasOriginalFile && writesContent && b.want.final.Hash == b.recorded.beforeGolem.Hash {
		b.want.final.Mtime = b.recorded.beforeGolem.Mtime
	}
}

// markStrays records which of the lines that a reapplied edit replaces were added by hand, and schedules their backup.
func (b *builder) markStrays(layer *state.Layer) {
	if !edit.ReplacesAll(layer) || !b.recorded.editsHoldOriginal() || b.seen.today.Follows() {
		return
	}
	at := b.seen.wasAt(layer.Glyph)
	if at < 0 || b.base != nil || b.seen.peeler.purpose(&b.recorded.edits[at]) == edit.ForRemoval {
		return
	}
	if strays := edit.MarkStrays(&b.recorded.edits[at], layer, b.seen.current.Data); len(strays) > 0 {
		if b.want.strays == nil {
			b.want.strays = map[scrolls.Key][]byte{}
		}
		b.want.strays[layer.Key] = strays
	}
}

// keepInode makes golem write a file in place if it has further hard links, or is a mount point.
func (b *builder) keepInode() {
	current, final := &b.seen.current, &b.want.final
	final.Links, final.Mount = 0, false
	writesInPlace := current.Links > 1 || current.Mount
	if current.Type == host.File && final.Type == host.File && writesInPlace {
		final.Links, final.Mount = current.Links, current.Mount
	}
}
