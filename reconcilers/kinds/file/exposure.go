package file

import (
	"fmt"
	"path"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// exposures returns a harm for each glyph of t by which every user can read a private file, unless the scroll's mode says so.
// The file is in the state now before t, and next after it, with the given glyphs.
func exposures(w *port.World, t *port.Turn, now, next *host.Node, glyphs []*scrolls.Glyph) (all []port.Harm) {
	if !next.WorldReadable() || !slices.ContainsFunc(glyphs, isPrivateGlyph) {
		return nil
	}
	staying := glyphsAfterRun(w, t.Resource)
	isMeant := slices.ContainsFunc(staying, opensToAll) || slices.ContainsFunc(glyphs, opensToAll)
	if isMeant || !slices.ContainsFunc(staying, isPrivateGlyph) || !w.OpenToAll(path.Dir(t.Resource)) {
		return nil
	}
	opens := now.Type == host.File && !now.WorldReadable()
	add := func(g *scrolls.Glyph, attr, what string) {
		h := port.Harm{Key: g.Key, Argument: attr, What: what}
		if attr != "" {
			h.Left = "every user can read its secret, since the file's mode is " + host.ModeText(next.Mode)
		}
		h.Cures, h.Where = cures(t, glyphs, next.Mode)
		if slices.Contains(g.Withheld, attr) {
			h.What += "; if that text of a private file is no secret, wrap it in nonsensitive()"
		}
		all = append(all, h)
	}
	for _, g := range t.Set {
		attr := privateAttr(g)
		if isInitial(g.Attrs) && now.Type == host.File && !next.SameContent(wantedFile(g)) {
			attr = "" // the file has other content, which stays
		}
		if attr != "" {
			add(g, attr, fmt.Sprintf("every user could read the secret in %q, since the file's mode is %s", attr, host.ModeText(next.Mode)))
		} else if opens {
			add(g, "", "the file's mode would return to "+host.ModeText(next.Mode)+", so every user could read the secret in it")
		}
	}
	for _, g := range t.Drop {
		if opens && hasMode(g) {
			add(g, "", "without it, the file's mode would return to "+host.ModeText(next.Mode)+", so every user could read the secret in it")
		}
	}
	return all
}

func opensToAll(g *scrolls.Glyph) bool {
	const othersRead = 0o004
	mode, isWritten := place.ModeOf(g.Attrs)
	return isWritten && mode&othersRead != 0
}

// cures returns the lines that give a file a mode, and their place.
func cures(t *port.Turn, glyphs []*scrolls.Glyph, mode int) (lines []string, where string) {
	const orGroup = `, or give a service's group the mode "0640"`
	closed, open := `mode = "0600"`, fmt.Sprintf("mode = %q", host.ModeText(mode))
	if !slices.ContainsFunc(glyphs, func(g *scrolls.Glyph) bool { return g.Kind == FileKind.Name }) {
		block := func(line string) string { return fmt.Sprintf("file %q { %s }", t.Resource, line) }
		return []string{block(closed) + " # only its owner", block(open) + " # everybody"}, "beside the edit" + orGroup
	}
	return []string{closed + " # only its owner", open + " # everybody"}, "in the file's own block" + orGroup
}

// refuseHarms gives t the harms of its change. A file that a package or a command has made during the run was unknown to the
// plan, so there a harm is the error of the step.
func refuseHarms(w *port.World, t *port.Turn) error {
	t.Harms = slices.Concat(exposures(w, t, &t.Replacement.From, &t.Replacement.To, glyphsIn(t.Step.After)), mistypedPathHarms(w, t), harmsOfEntries(w, t))
	for _, h := range t.Harms {
		if w.Applying && !w.RollsBack && t.CreatesOrChanges(h.Key) {
			return &harmError{phrases.WithHint("refuse "+string(h.Key)+": "+h.What, h.Advice())}
		}
	}
	return nil
}

type harmError struct{ *phrases.HintedError }

// Retryable returns false: only an edit of the scroll helps.
func (*harmError) Retryable() bool { return false }
