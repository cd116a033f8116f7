package file

import (
	"bytes"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// hasTextOf reports whether the file still has the text that an applied glyph wrote.
func (d *describer) hasTextOf(old *scrolls.Glyph) bool {
	if d.NoDiff || d.seen.current.Type != host.File {
		return false
	}
	if kind := kindOf(old); isEdit(kind) {
		return d.seen.current.Data != nil && d.seen.editHolds(kind, old)
	}
	return d.seen.hasContentOf(old)
}

// declaredDiff returns the diff between two declarations of a line or an entry; either may be nil. It never quotes
// the file, because a secret may be on the same line as the key.
func (d *describer) declaredDiff(old *state.Layer, next *scrolls.Glyph) string {
	if old != nil && port.Secret(old.Glyph) { // the next value may be the old secret
		return ""
	}
	if diff, isPart := partDiff(old, next); isPart {
		return diff
	}
	var from, to []byte
	switch {
	case old != nil && d.hasTextOf(old.Glyph) && !isRemovalOfLines(old.Glyph):
		from = spelledAlone(old.Glyph)
	case next == nil || !d.want.summary(next).Adds || len(d.seen.peelOf(next.Key).Lost) > 0:
		from = []byte("(the value on the host is hidden)\n")
	}
	if next != nil {
		to = spelledAlone(next)
	} else if d.want.final.Type != host.Absent && !edit.Summarize(old.Glyph, old.Inverse).Adds {
		to = []byte("(the original value is hidden)\n")
	}
	return port.UnifiedWith(0, from, to)
}

func isRemovalOfLines(g *scrolls.Glyph) bool { return g.Kind == LineKind.Name && edit.OnlyRemoves(g) }

// partDiff returns the diff of an entry that adds or removes one word or list member, without the rest of the value.
// isPart is false for other entries.
func partDiff(old *state.Layer, next *scrolls.Glyph) (diff string, isPart bool) {
	g := next
	if g == nil {
		g = old.Glyph
	}
	if g.Kind != EntryKind.Name {
		return "", false
	}
	wish := edit.EntrySetting(g.Attrs)
	part := wish.Word
	if wish.Member {
		part = string(host.Encode(wish.Value))
	}
	if isUndo := next == nil; wish.Absent != isUndo {
		return port.UnifiedWith(0, []byte(part+"\n"), nil), part != ""
	}
	return port.UnifiedWith(0, nil, []byte(part+"\n")), part != ""
}

// spelledAlone returns the text that a line or an entry would write into an empty file. If that fails, as when an entry
// addresses the second document of a YAML file, it returns the value as JSON.
func spelledAlone(g *scrolls.Glyph) []byte {
	if g.Kind == LineKind.Name {
		return []byte(port.Str(g.Attrs, "line") + "\n")
	}
	put, err := EntryKind.Edit.Put(g, []byte{}, -1)
	if err != nil {
		return append(host.Encode(edit.EntrySetting(g.Attrs).Value), '\n')
	}
	return put.Content
}

func (d *describer) ownerText(n host.Node) string {
	return d.userText(n.UID) + ":" + d.groupText(n.GID)
}

func (d *describer) userText(uid int) string {
	return d.w.Host.MarkPlanned(d.w.Host.UserName(uid), uid)
}

func (d *describer) groupText(gid int) string {
	return d.w.Host.MarkPlanned(d.w.Host.GroupName(gid), gid)
}

// diff returns the diff of two files, if both are small. A missing file counts as an empty one.
func (d *describer) diff(a, b host.Node) string {
	if d.NoDiff {
		return ""
	}
	a, b = d.withLoadedContent(a), d.withLoadedContent(b)
	old, ok := port.Diffable(a)
	next, ok2 := port.Diffable(b)
	bothDiffable := ok && ok2
	hasFile := a.Type == host.File || b.Type == host.File
	if !bothDiffable || !hasFile || bytes.Equal(old, next) {
		return ""
	}
	return port.Unified(old, next)
}
