package paths

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"golem/reconcilers/entry"
	"golem/reconcilers/host"
	"golem/reconcilers/paths/internal/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// targetText returns a link's target, unless it is secret.
func (t *turn) targetText(n host.Node, g *scrolls.Glyph) string {
	if t.secretNear(g) {
		return scrolls.Hidden
	}
	return host.Quoted(string(n.Target))
}

// hide redacts the diff, size, hash and link target of a change if they could reveal a secret. Otherwise it hides only
// the lines of the diff that a plan must not show.
func (t *turn) hide(c *port.Change, g *scrolls.Glyph) {
	if !t.secretNear(g) {
		c.Diff = t.visible(c.Diff)
		return
	}
	c.Secret = true
	if c.Diff != "" {
		c.Diff = ""
	}
	for _, object := range []any{c.Before, c.After} {
		if v, ok := object.(*nodeView); ok {
			v.hide(g)
		}
	}
}

// hasTextOf reports whether the file still has the text that an applied glyph wrote.
func (t *turn) hasTextOf(old *scrolls.Glyph) bool {
	if t.NoDiff || t.now.Type != host.File {
		return false
	}
	if kind := kindOf(old); isEdit(kind) {
		return t.now.Data != nil && t.editHolds(kind, old)
	}
	return t.hasContentOf(old)
}

// hasContentOf reports whether the file, without the edits of other glyphs, equals the `content` of an applied file glyph.
func (t *turn) hasContentOf(old *scrolls.Glyph) bool {
	return t.bare.Hash == host.FileNode([]byte(argumentsOf(old.Attrs).content)).Hash
}

// hidesHostValues reports whether the diff of an edit that is not sensitive must be made from the scroll alone. That is so
// for a line beside a secret edit, and for an entry in a file that has a secret or is not world-readable.
func (t *turn) hidesHostValues(g *scrolls.Glyph) bool {
	if t.NoDiff || port.Secret(g) {
		return false
	}
	if g.Kind == LineKind.Name {
		return t.holdsSecret() && !t.hasSecretContent() && !isRemovalOfLines(g)
	}
	return g.Kind == EntryKind.Name && (t.secretNear(g) || t.diffContext() == 0)
}

// declaredDiff returns the diff between two declarations of a line or an entry; either may be nil. It never quotes
// the file, because a secret may be on the same line as the key.
func (t *turn) declaredDiff(old *state.Layer, next *scrolls.Glyph) string {
	if old != nil && port.Secret(old.Glyph) { // the next value may be the old secret
		return ""
	}
	if diff, isPart := partDiff(old, next); isPart {
		return diff
	}
	var from, to []byte
	switch {
	case old != nil && t.hasTextOf(old.Glyph) && !isRemovalOfLines(old.Glyph):
		from = spelledAlone(old.Glyph)
	case next == nil || !t.summary(next).Adds || len(t.peelOf(next.Key).Lost) > 0:
		from = []byte("(the value on the host is hidden)\n")
	}
	if next != nil {
		to = spelledAlone(next)
	} else if t.want.Type != host.Absent && !edit.Summarize(old.Glyph, old.Inverse).Adds {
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

// secretNear reports whether g or other declared content of the same file is sensitive, before or after this change.
// Other glyphs matter because a diff includes context lines.
func (t *turn) secretNear(g *scrolls.Glyph) bool {
	return t.hasSecretContent() || port.Secret(g) || t.holdsSecret()
}

// hasSecretContent reports whether a file glyph declares the file's content, and is sensitive.
func (t *turn) hasSecretContent() bool {
	for _, l := range []*state.Layer{t.surface.base, t.base, t.surface.part, t.part} {
		declaresContent := l != nil && (isBaseLayer(*l) || isInitial(l.Glyph.Attrs))
		if declaresContent && port.Secret(l.Glyph) {
			return true
		}
	}
	return false
}

func (t *turn) ownerText(n host.Node) string {
	return t.userText(n.UID) + ":" + t.groupText(n.GID)
}

func (t *turn) userText(uid int) string { return t.w.Host.MarkPlanned(t.w.Host.UserName(uid), uid) }

func (t *turn) groupText(gid int) string { return t.w.Host.MarkPlanned(t.w.Host.GroupName(gid), gid) }

// diff returns the diff of two files, if both are small. A missing file counts as an empty one.
func (t *turn) diff(a, b host.Node) string {
	if t.NoDiff {
		return ""
	}
	a, b = t.withLoadedContent(a), t.withLoadedContent(b)
	old, ok := port.Diffable(a)
	next, ok2 := port.Diffable(b)
	bothDiffable := ok && ok2
	hasFile := a.Type == host.File || b.Type == host.File
	if !bothDiffable || !hasFile || bytes.Equal(old, next) {
		return ""
	}
	return port.Unified(old, next)
}

// withLoadedContent returns the node with its content, if that is small and can be read.
func (t *turn) withLoadedContent(n host.Node) host.Node {
	needsLoading := n.Type == host.File && n.Data == nil && n.Size <= host.InlineSize
	if needsLoading && (n.Local != "" || n.Blob != "") {
		if data, err := readContent(t.w, t.Resource, n); err == nil {
			n.Data = data
		}
	}
	return n
}

// editDiff returns the diff that an edit makes.
func (t *turn) editDiff(old, next []byte) string { return port.UnifiedWith(t.diffContext(), old, next) }

// shows reports whether the path is a file that already contains the edit.
func (t *turn) shows(kind *port.Kind, g *scrolls.Glyph) bool {
	return t.now.Type == host.File && t.now.Data != nil && t.editHolds(kind, t.spelled(g))
}

// editHolds reports whether the current content satisfies the edit.
func (t *turn) editHolds(kind *port.Kind, g *scrolls.Glyph) bool {
	_, there := t.lines.Only(g, t.now.Data)
	return there || kind.Edit.Holds(g, t.now.Data)
}

// spelled returns an edit's glyph with the formatting that golem chose when it applied the edit.
func (t *turn) spelled(g *scrolls.Glyph) *scrolls.Glyph {
	if i := t.is.of(g.Key, t.edits); i >= 0 {
		return edit.AsPut(&t.edits[i])
	}
	return g
}

// summary describes the effect of applying an edit, like "replaces 1 line".
func (t *turn) summary(g *scrolls.Glyph) edit.Summary {
	if i := t.is.of(g.Key, t.edits); i >= 0 {
		return edit.Summarize(g, t.edits[i].Inverse)
	}
	return edit.Summary{Adds: true}
}

// editWarning returns a warning about a new edit, or "". adds is true if the edit only adds text.
func (t *turn) editWarning(g *scrolls.Glyph, kind *port.Kind, adds bool) string {
	if kind.Edit.Note != nil {
		if note := kind.Edit.Note(g); note != "" {
			return note
		}
	}
	if adds && kind.Name != EntryKind.Name && t.unedited.Type == host.File {
		return edit.Unplaced(g.Attrs, t.want.Data)
	}
	return ""
}

// entryRemark returns a remark if an entry also changes other keys through a YAML alias, or is overridden in its file.
// Otherwise it returns "".
func (t *turn) entryRemark(g *scrolls.Glyph) string {
	if g.Kind != EntryKind.Name || t.want.Type != host.File {
		return ""
	}
	if i := t.is.of(g.Key, t.edits); i >= 0 {
		var receipt struct{ Also []string }
		if json.Unmarshal(t.edits[i].Inverse, &receipt) == nil && len(receipt.Also) > 0 {
			shown := receipt.Also[:min(len(receipt.Also), 5)]
			more := ""
			if n := len(receipt.Also) - len(shown); n > 0 {
				more = fmt.Sprintf(" and %d more", n)
			}
			return "also changes " + strings.Join(shown, ", ") + more + ", by an alias"
		}
	}
	return entry.Overridden(edit.FormatOf(g.Attrs), t.want.Data, edit.EntrySetting(g.Attrs))
}

// misread detects an entry that an older golem wrote in a way that the file's program parses as a different value. It
// returns an explanation, or "".
func (t *turn) misread(l state.Layer) string {
	isAsLeft := t.now.Type == host.File && t.now.Hash == t.surface.left.Hash
	if l.Glyph.Kind != EntryKind.Name || !l.Changed || !isAsLeft {
		return ""
	}
	format := edit.FormatOf(l.Glyph.Attrs)
	if format != "ini" && format != "env" && format != "keyword" {
		return ""
	}
	return entry.Misread(format, t.now.Data, edit.EntrySetting(l.Glyph.Attrs), l.Inverse)
}
