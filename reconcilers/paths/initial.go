package paths

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/place"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A file with overwrite = false is a part (part.go) with an initial content, which golem writes only if there is no file.
// While the file has that content, the part goes as a base would. Once somebody has edited the file, it stays.

// An initialContent is what the journal keeps of the content that golem wrote for a part.
type initialContent struct {
	Hash string `json:"hash"`
	// Beneath is the original that golem replaced while the glyph was a base.
	Beneath host.Node `json:"beneath"`
}

// isInitial reports whether attributes declare a content that never replaces a file.
func isInitial(a scrolls.Attrs) bool { return a["overwrite"] == false }

// hasInitial reports whether the path's part has an initial content after the turn.
func (t *turn) hasInitial() bool { return t.part != nil && isInitial(t.part.Glyph.Attrs) }

// losesInitial reports whether golem wrote an initial content, and no glyph declares one after the turn.
func (t *turn) losesInitial() bool { return t.surface.inPart.Initial != nil && !t.hasInitial() }

// initialAsBase turns the recorded part into a base if its initial content goes, and nobody has edited that.
func (t *turn) initialAsBase() {
	s := &t.surface
	if !t.losesInitial() || (t.bare.Type != host.Absent && t.bare.Hash != s.inPart.Initial.Hash) {
		return
	}
	s.base, s.part, s.inPart = s.part, nil, partInverse{}
}

// putInitial works out the file beneath the edits and the part: the one that is there, or else the initial content.
func (t *turn) putInitial() error {
	t.initial = t.surface.inPart.Initial
	switch {
	case t.surface.base != nil && t.bare.Type == host.File:
		return t.keepContent()
	case t.want.Type != host.Absent || !slices.Contains(t.Set, t.part.Glyph):
		return nil
	}
	content, err := contentOf(t.w, t.part.Glyph, t.now)
	if err != nil {
		return err
	}
	beneath := host.Nothing()
	if t.initial != nil {
		beneath = t.initial.Beneath
	}
	t.initial, t.writesInitial = &initialContent{Hash: content.Hash, Beneath: beneath}, true
	return t.wantContent(content, nil)
}

// keepContent takes a base off, except for the content that the file has.
func (t *turn) keepContent() error {
	old := t.surface.base.Glyph
	if wrote := wantedFile(old); t.surface.base.Changed && !wrote.SameContent(t.beneath) {
		t.initial = &initialContent{Hash: wrote.Hash, Beneath: host.Stored(t.beneath)}
	}
	return t.wantContent(t.bare, old)
}

// wantContent wants a file with the mode and owner that it has without any glyph. was is the base that goes; nil for none.
func (t *turn) wantContent(content host.Node, was *scrolls.Glyph) (err error) {
	if t.want, err = place.WithMetadata(t.w, content, &scrolls.Glyph{}, was, t.beneath, t.now, host.DefaultFileMode); err != nil {
		return err
	}
	if t.want.GID == host.Any {
		t.want.GID = newGroup(t.w, &t.Request)
	}
	t.want.Mtime, t.made = 0, false
	return nil
}

// judgeInitial says what the turn does for a part whose initial content it writes.
func (t *turn) judgeInitial(g *scrolls.Glyph, kind *port.Kind) {
	file := t.want.With(t.unedited)
	c := port.Change{Effect: port.EffectWrite, Diff: t.diff(host.Nothing(), t.unedited), Brief: hasBriefDiff(g), After: t.view(file), CreatesFile: true}
	c.Reason = port.JoinReasons(t.brief(file, g), "written once")
	t.hide(&c, g)
	if old := t.wasBase(g); t.Judge(kind, old, g, true, &c, "removed by hand") {
		t.Declare(kind, old, g, c, true)
	}
}

// judgeEdited says that a part goes, and that its file stays because somebody edited the initial content.
func (t *turn) judgeEdited(layer state.Layer, kind *port.Kind) {
	c := port.Change{Effect: port.EffectForget, Reason: "left as it is: it was edited since golem wrote it"}
	if t.surface.inPart.Initial.Beneath.Type != host.Absent {
		c.AddNote("the original is kept as a backup")
	}
	t.hide(&c, layer.Glyph)
	t.Undeclare(kind, layer.Key, layer.Glyph, c, false)
}

// displaceEdited notes the backups of a turn that finds the initial content edited, and ends it.
func (t *turn) displaceEdited() {
	if !t.losesInitial() {
		return
	}
	if under := t.surface.inPart.Initial.Beneath; under.Type != host.Absent {
		t.Displaces = append(t.Displaces, port.KeptNote(t.Resource, under, "the original; the file in its place was edited"))
	}
	if t.base != nil && !t.bare.SameContent(t.unedited) {
		t.Displaces = append(t.Displaces, port.KeptNote(t.Resource, t.now, "changed by hand since golem wrote it"))
	}
}

// noteEdited notes in an undone step that its initial content was edited, so that the file stays.
func (e *unedit) noteEdited(left host.Node) {
	declares := slices.ContainsFunc(e.step.Glyphs, func(g state.StepGlyph) bool { return g.New != nil && isInitial(g.New.Attrs) })
	if declares && e.before.Type == host.Absent && left.Type == host.File {
		e.step.Stays = "the file stays: it was edited since golem wrote it"
	}
}

// Stays implements port.Stayer.
func (Reconciler) Stays(s *state.Step, _ bool) string { return s.Stays }
