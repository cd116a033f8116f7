package file

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/scrolls/mask"
	"golem/state"
)

// A file is private if a glyph puts a secret, a private key, or the text of a file that not everybody may read, into it. Unless
// the scroll has a mode, golem creates a private file for its owner alone, and refuses to make an open file private (exposure.go).

const (
	ownerOnly     = 0o600
	ownerAndGroup = 0o640
)

// forItsSecret follows such a mode in the plan.
const forItsSecret = ", for its secret"

// privateAttr returns the argument with which g makes its file private, or "".
func privateAttr(g *scrolls.Glyph) string {
	if port.Absent(g.Attrs) {
		return ""
	}
	kind, hidden := port.KindOf(g.Kind), port.HiddenAttrs(g)
	if kind == nil {
		return ""
	}
	for _, attr := range kind.Attrs {
		isWritten := attr.Exposed == scrolls.InContent && g.Attrs[attr.Name] != nil
		if isWritten && isPrivate(g, attr.Name, hidden) && (kind.Shields == nil || !kind.Shields(g, attr.Name)) {
			return attr.Name
		}
	}
	return ""
}

func isPrivate(g *scrolls.Glyph, attr string, hidden []string) bool {
	text := port.Str(g.Attrs, attr)
	switch {
	case attr == "source" && g.Kind == "file": // a secret in the source's path or URL does not reach the file
		source := port.Object(g.Attrs, attr)
		return argumentsOf(g.Attrs).sensitive || source[scrolls.SourceIsClosed] == true || source[scrolls.SourceHasKey] == true
	case attr == "content_base64":
		data, _ := base64.StdEncoding.DecodeString(text) // checked when loaded
		text = string(data)
	}
	return slices.Contains(hidden, attr) || len(mask.PrivateKeys(text)) > 0
}

func isPrivateGlyph(g *scrolls.Glyph) bool { return privateAttr(g) != "" }

// usualMode returns the mode of a new file with these glyphs, if none of them has a mode.
func usualMode(glyphs []*scrolls.Glyph) int {
	switch {
	case !slices.ContainsFunc(glyphs, isPrivateGlyph):
		return host.DefaultFileMode
	case slices.ContainsFunc(glyphs, hasGroup):
		return ownerAndGroup
	}
	return ownerOnly
}

func glyphsIn(r *state.Record) (all []*scrolls.Glyph) {
	if r != nil {
		for i := range r.Layers {
			all = append(all, r.Layers[i].Glyph)
		}
	}
	return all
}

// glyphs returns the glyphs of all layers.
func (s *stack) glyphs() (all []*scrolls.Glyph) {
	for _, l := range []*state.Layer{s.base, s.part} {
		if l != nil {
			all = append(all, l.Glyph)
		}
	}
	for i := range s.edits {
		all = append(all, s.edits[i].Glyph)
	}
	return all
}

// glyphsAfterRun returns the glyphs that any leaf or scroll has on a path after the run.
func glyphsAfterRun(w *port.World, path string) (all []*scrolls.Glyph) {
	for _, key := range w.Claims(path) {
		if g := w.InForce(key); g != nil {
			all = append(all, g)
		}
	}
	return all
}

// newMode returns the mode of the file if golem creates it now. A later leaf's secret counts, too. A repair and a rollback
// give a private file the mode that it had, since its reader may depend on that.
func (b *builder) newMode() int {
	glyphs := b.glyphs()
	if b.Shares {
		glyphs = append(glyphs, glyphsAfterRun(b.w, b.Resource)...)
	}
	usual := usualMode(glyphs)
	if slices.ContainsFunc(glyphs, hasMode) {
		return usual
	}
	was := b.beforeRolledBackSteps()
	isRepair := usual != host.DefaultFileMode && b.seen.current.Type != host.File && b.recorded.sameStack(b.base, b.part, b.edits)
	if was.Type != host.File && isRepair {
		was = b.recorded.lastApplied
	}
	if was.Type == host.File && was.Mode != host.Any {
		return was.Mode
	}
	return usual
}

// beforeRolledBackSteps returns a private file as it was in the target of a rollback, unless a glyph had its mode. A mode that
// somebody has set by hand since then stays.
func (b *builder) beforeRolledBackSteps() host.Node {
	steps := b.w.StepsSince(port.PathSort, b.Resource)
	if len(steps) == 0 || slices.ContainsFunc(glyphsIn(steps[0].Before), hasMode) {
		return host.Nothing()
	}
	for _, step := range slices.Backward(steps) {
		var found host.Node
		left := leftAt(step.Before)
		bothAreFiles := json.Unmarshal(step.Inverse, &found) == nil && found.Type == host.File && left.Type == host.File
		if bothAreFiles && found.Mode != left.Mode {
			return found
		}
	}
	return leftAt(steps[0].Before)
}

// modeFollowsGlyphs reports whether golem has created the file, and the mode is still the usual one of its glyphs. A private file
// then gains its group, or opens when the secret leaves, as on a host that got the scroll at once. An open file closes only in a
// rollback: an apply cannot tell who reads the file.
func (b *builder) modeFollowsGlyphs() bool {
	now := b.seen.withoutEdits
	if now.Type != host.File || b.seen.original.Type == host.File {
		return false
	}
	mayChange := now.Mode == ownerOnly || now.Mode == ownerAndGroup || b.w.RollsBack
	return mayChange && now.Mode == usualMode(glyphsIn(b.recorded.record))
}

// modeOfOwnFile returns the mode of a file that exists only for its edits.
func (b *builder) modeOfOwnFile() int {
	mode, now := b.newMode(), b.seen.withoutEdits
	if mode == host.DefaultFileMode || now.Type != host.File || b.modeFollowsGlyphs() {
		return mode
	}
	return now.Mode
}

// setUsualMode replaces the mode of a declared file, unless the scroll or the file that is there decides it.
func (b *builder) setUsualMode(want host.Node, was *scrolls.Glyph) host.Node {
	if want.Type != host.File || hasMode(b.base.Glyph) || b.seen.original.Type == host.File {
		return want
	}
	losesMode := was != nil && hasMode(was)
	if b.seen.withoutEdits.Type != host.File || losesMode || b.modeFollowsGlyphs() {
		return withMode(want, b.newMode())
	}
	return want
}

// describeUsualMode names the mode of a private file that the scroll does not state, and has advice for its reader's failure.
func describeUsualMode(t *port.Turn) {
	from, to := &t.Replacement.From, &t.Replacement.To
	isClosed := to.Type == host.File && (to.Mode == ownerOnly || to.Mode == ownerAndGroup)
	if !isClosed || from.Type == host.File || t.Step.After == nil {
		return
	}
	glyphs := glyphsIn(t.Step.After)
	if slices.ContainsFunc(glyphs, hasMode) || !slices.ContainsFunc(glyphs, isPrivateGlyph) || len(t.Changes) == 0 {
		return
	}
	if t.Changes[0].Key.Kind() != FileKind.Name { // the reason of a file has its mode
		t.Changes[0].AddNote("mode " + host.ModeText(to.Mode) + forItsSecret)
	}
	if !slices.ContainsFunc(glyphs, func(g *scrolls.Glyph) bool { return argumentsOf(g.Attrs).hasOwner }) {
		t.HintIfFailure = fmt.Sprintf(`%s has a secret, so its mode is %s. If its reader is not root, write owner = "USER" in file %q`,
			host.Quoted(t.Resource), host.ModeText(to.Mode), t.Resource)
	}
}
