package file

import (
	"maps"
	"path/filepath"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/kit/listing"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A redactor keeps secrets, and the lines of protected files, out of a path's plan and out of a validator's output.
type redactor struct {
	request
	stack
	seen *observed
	want *desired

	filter *listing.Filter // caches the result of lineFilter
	// secrets caches whether any edit of the file is sensitive. It is nil until holdsSecret is called.
	secrets *bool
}

func newRedactor(seen *observed, want *desired) *redactor {
	return &redactor{request: seen.request, stack: want.stack, seen: seen, want: want}
}

// visible returns a diff of the path without the lines that a plan must not show.
func (r *redactor) visible(diff string) string {
	if diff == "" {
		return ""
	}
	return r.lineFilter().Apply(diff)
}

// lineFilter returns the filter for the path's diffs.
func (r *redactor) lineFilter() *listing.Filter {
	if r.filter != nil {
		return r.filter
	}
	now, unedited, want := r.seen.current.Data, r.withLoadedContent(r.want.withoutEdits).Data, r.want.final.Data
	writesOwnText := r.writesOnlyOwnText()
	mayHaveHostLines := r.seen.current.Type != host.Absent || !writesOwnText
	isProtected := mayHaveHostLines && (r.hasClosedSource() || listing.IsProtected(r.w, r.Resource, r.seen.current, r.want.final))
	r.filter = listing.NewFilter(isProtected, now, unedited, want)
	if !isProtected {
		return r.filter
	}
	if writesOwnText {
		r.filter.Allow(unedited)
		r.filter.Allow(want)
	}
	wasCopy := slices.ContainsFunc(glyphsIn(r.recorded.record), copiesPrivateFile)
	if !wasCopy && (r.seen.isAsDeclaredWhole() || !listing.IsProtected(r.w, r.Resource, r.seen.current)) {
		r.filter.Allow(now)
	}
	if old := r.recorded.base; old != nil {
		r.filter.Allow([]byte(argumentsOf(old.Glyph.Attrs).content))
		if r.base == nil && !listing.IsProtected(r.w, r.Resource, r.seen.original) { // everybody could read the original
			r.filter.Allow(r.withLoadedContent(r.seen.original).Data)
		}
	}
	for _, g := range slices.AppendSeq(slices.Clone(r.Set), maps.Values(r.Drop)) {
		r.allowEdit(r.want.spelled(g))
		if at := r.seen.wasAt(g); at >= 0 {
			r.allowEdit(edit.AsPut(&r.recorded.edits[at]))
		}
	}
	return r.filter
}

// writesOnlyOwnText reports whether all of the wanted content comes from the scroll, and none from the host.
func (r *redactor) writesOnlyOwnText() bool {
	if r.base != nil {
		return !copiesPrivateFile(r.base.Glyph)
	}
	isCreatedByEdits := r.seen.current.Type == host.Absent && r.want.withoutEdits.Size == 0
	return isCreatedByEdits || (r.want.writesInitial && !copiesPrivateFile(r.part.Glyph))
}

// hasClosedSource reports whether the file's content is, or was, a copy of a file that others may not read, and that the plan
// must not show.
func (r *redactor) hasClosedSource() bool {
	return !r.w.Host.Shows.Protected && slices.ContainsFunc([]*state.Layer{r.recorded.base, r.base, r.recorded.part, r.part}, func(l *state.Layer) bool {
		return l != nil && port.Object(l.Glyph.Attrs, "source")[scrolls.SourceIsClosed] == true
	})
}

// copiesPrivateFile reports whether a glyph's source is a file outside the scroll that others may not read. For a glyph that an
// older golem stored, any absolute path counts.
func copiesPrivateFile(g *scrolls.Glyph) bool {
	source := port.Object(g.Attrs, "source")
	if isClosed, isKnown := source[scrolls.SourceIsClosed].(bool); isKnown {
		return isClosed
	}
	return g.At.Filename == "" && filepath.IsAbs(port.Str(source, "path"))
}

// allowEdit lets the filter show the lines that an edit declares. It ignores other glyphs.
func (r *redactor) allowEdit(g *scrolls.Glyph) {
	kind := kindOf(g)
	if !isEdit(kind) {
		return
	}
	r.filter.Allow([]byte(port.Str(g.Attrs, "line")))
	if put, err := kind.Edit.Put(g, []byte{}, -1); err == nil { // without this text, the edit's lines are only counted
		r.filter.Allow(put.Content)
	}
}

// hide redacts the diff, size, hash and link target of a change if they could reveal a secret. Otherwise it hides only
// the lines of the diff that a plan must not show.
func (r *redactor) hide(c *port.Change, g *scrolls.Glyph) {
	if !r.secretNear(g) {
		c.Diff = r.visible(c.Diff)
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

// secretNear reports whether g or other declared content of the same file is sensitive, before or after this change.
// Other glyphs matter because a diff includes context lines.
func (r *redactor) secretNear(g *scrolls.Glyph) bool {
	return r.hasSecretContent() || port.Secret(g) || r.holdsSecret()
}

// holdsSecret reports whether any edit is sensitive, before or after this change.
func (r *redactor) holdsSecret() bool {
	if r.secrets == nil {
		is := func(l state.Layer) bool { return port.Secret(l.Glyph) }
		some := slices.ContainsFunc(r.recorded.edits, is) || slices.ContainsFunc(r.edits, is)
		r.secrets = &some
	}
	return *r.secrets
}

// hasSecretContent reports whether a file glyph declares the file's content, and is sensitive.
func (s *stack) hasSecretContent() bool {
	for _, l := range []*state.Layer{s.recorded.base, s.base, s.recorded.part, s.part} {
		declaresContent := l != nil && (isBaseLayer(*l) || isInitial(l.Glyph.Attrs))
		if declaresContent && port.Secret(l.Glyph) {
			return true
		}
	}
	return false
}

// targetText returns a link's target, unless it is secret.
func (r *redactor) targetText(n host.Node, g *scrolls.Glyph) string {
	if r.secretNear(g) {
		return scrolls.Hidden
	}
	return host.Quoted(string(n.Target))
}

// hidesHostValues reports whether the diff of an edit that is not sensitive must be made from the scroll alone. That is so
// for a line beside a secret edit, and for an entry in a file that has a secret or is not world-readable.
func (r *redactor) hidesHostValues(g *scrolls.Glyph) bool {
	if r.NoDiff || port.Secret(g) {
		return false
	}
	if g.Kind == LineKind.Name {
		return r.holdsSecret() && !r.hasSecretContent() && !isRemovalOfLines(g)
	}
	return g.Kind == EntryKind.Name && (r.secretNear(g) || r.seen.diffContext() == 0)
}
