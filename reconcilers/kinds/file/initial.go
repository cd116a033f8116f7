package file

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/place"
	"golem/scrolls"
	"golem/state"
)

// With overwrite = false, golem manages a file's mode and owner (part.go), and writes its "initial" content only if the
// file is missing. An undo treats an unedited file like any declared file, and leaves an edited file in place.

// An initialContent is the journal's record of the content that golem wrote for a file with overwrite = false.
type initialContent struct {
	Hash string `json:"hash"`
	// Beneath is the file or link that golem replaced, if the glyph was first applied without overwrite = false.
	Beneath host.Node `json:"beneath"`
}

// putInitial computes the desired content for overwrite = false: that of the existing file, or else the declared content.
func (b *builder) putInitial() error {
	b.want.initial = b.recorded.inPart.Initial
	switch {
	case b.recorded.base != nil && b.seen.withoutEdits.Type == host.File:
		return b.keepContent()
	case b.want.final.Type != host.Absent || !slices.Contains(b.Set, b.part.Glyph):
		return nil
	}
	content, err := contentOf(b.w, b.part.Glyph, b.seen.current)
	if err != nil {
		return err
	}
	beneath := host.Nothing()
	if b.want.initial != nil {
		beneath = b.want.initial.Beneath
	}
	b.want.initial, b.want.writesInitial = &initialContent{Hash: content.Hash, Beneath: beneath}, true
	return b.wantContent(content, nil)
}

// keepContent handles a managed file that gets overwrite = false: golem stops managing the content, and leaves it as it is.
func (b *builder) keepContent() error {
	old := b.recorded.base.Glyph
	if wrote := wantedFile(old); b.recorded.base.Changed && !wrote.SameContent(b.seen.original) {
		b.want.initial = &initialContent{Hash: wrote.Hash, Beneath: host.Stored(b.seen.original)}
	}
	return b.wantContent(b.seen.withoutEdits, old)
}

// wantContent sets b.want.final to a file with the given content, and the mode and owner that apply if none are declared.
// The second argument is the glyph that managed the whole file until now, or nil.
func (b *builder) wantContent(content host.Node, was *scrolls.Glyph) (err error) {
	b.want.final, err = place.WithMetadata(b.w, content, &scrolls.Glyph{}, was, b.seen.original, b.seen.current, b.newMode())
	if err != nil {
		return err
	}
	if b.want.final.GID == host.Any {
		b.want.final.GID = newGroup(b.w, b.Request)
	}
	b.want.final.Mtime, b.want.made = 0, false
	return nil
}

// markEdited records why a rollback kept a new file with overwrite = false: somebody has edited it.
func (e *unedit) markEdited(left host.Node) {
	declares := slices.ContainsFunc(e.step.Glyphs, func(g state.StepGlyph) bool { return g.New != nil && isInitial(g.New.Attrs) })
	if declares && e.before.Type == host.Absent && left.Type == host.File {
		e.step.Stays = "the file stays: it was edited since golem wrote it"
	}
}

// Stays is a part of the port.ResourceType. It returns why a rollback left a file or directory in place, or "".
func (Reconciler) Stays(s *state.Step, _ bool) string { return s.Stays }
