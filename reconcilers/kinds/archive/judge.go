package archive

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/fetch"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A summary groups one glyph's changes for the plan's text. Names are relative to the destination.
type summary struct {
	files, dirs, same int // the archive's totals; same counts the files that are already correct
	size              int64
	fresh, changed    []string // files that are created, and managed files that change
	replaced          []string // unmanaged files that are overwritten
	gone, restored    []string // files that the archive no longer has: deleted, or reset to their state before golem
	left, handedOver  []string // files that the archive no longer has: left in place, or now managed by another glyph
	madeDirs, goneDirs,
	dirMeta []string
	drift []string // describes each difference between the host and the archive
}

// summarize groups the file changes of the archive g for the plan's text. It includes the files that are dropped from the
// archives that g replaces, whose keys are given.
func (t *turn) summarize(g *scrolls.Glyph, old ...scrolls.Key) *summary {
	a := &summary{}
	for _, p := range t.order {
		name := below(t.Resource, p.abs)
		switch {
		case p.want != nil && p.glyph == g:
			a.wanted(p, name)
		case p.want == nil && p.oldGlyph != nil && slices.Contains(old, p.oldGlyph.Key):
			a.released(p, name)
		}
	}
	return a
}

// wanted adds a path of the declared archive to the summary, for example as new, changed or already correct.
func (s *summary) wanted(p *plannedPath, name string) {
	name = cmp.Or(name, "the directory itself")
	if p.want.Type == host.Dir {
		if name != "the directory itself" {
			s.dirs++
		}
		switch {
		case !p.changes():
		case p.now.Type == host.Dir:
			s.dirMeta = append(s.dirMeta, name)
			s.drift = append(s.drift, fmt.Sprintf("%s has mode %04o", host.Quoted(name), p.now.Mode))
		default:
			s.madeDirs = append(s.madeDirs, name)
			s.drift = append(s.drift, host.Quoted(name)+" is gone")
		}
		return
	}
	s.files++
	s.size += p.want.Size
	switch {
	case !p.changes():
		s.same++
	case p.old == nil && p.now.Type != host.Absent:
		s.replaced = append(s.replaced, name)
	case p.now.Type == host.Absent:
		s.fresh = append(s.fresh, name)
	default:
		s.changed = append(s.changed, name)
	}
	if p.changes() {
		s.drift = append(s.drift, p.driftText(name))
	}
}

// driftText describes how a file on the host differs from its archive entry.
func (p *plannedPath) driftText(name string) string {
	switch why := host.Differs(p.now, p.to); {
	case p.now.Type == host.Absent:
		return host.Quoted(name) + " is gone"
	case why == "type":
		return fmt.Sprintf("%s is a %s", host.Quoted(name), p.now.Type)
	case why == "mode":
		return fmt.Sprintf("%s has mode %04o", host.Quoted(name), p.now.Mode)
	case why == "bytes", why == "target":
		return host.Quoted(name) + " was changed by hand"
	default:
		return host.Quoted(name) + " has another " + why
	}
}

// released adds a path to the summary that golem unpacked earlier, and that the archive no longer contains.
func (s *summary) released(p *plannedPath, name string) {
	switch {
	case p.old.Type == host.Dir && p.now.Type == host.Dir && p.to.Type == host.Absent:
		s.goneDirs = append(s.goneDirs, name)
	case p.old.Type == host.Dir:
	case p.handedOver:
		s.handedOver = append(s.handedOver, name)
	case p.left:
		s.left = append(s.left, name)
	case !p.changes():
	case p.to.Type == host.Absent:
		s.gone = append(s.gone, name)
	default:
		s.restored = append(s.restored, name)
	}
}

// acts reports whether any of the glyph's paths changes.
func (s *summary) acts() bool {
	changes := [][]string{s.fresh, s.changed, s.replaced, s.gone, s.restored, s.madeDirs, s.goneDirs, s.dirMeta}
	return slices.ContainsFunc(changes, func(names []string) bool { return len(names) > 0 })
}

// judge builds the plan's change for each declared or removed glyph.
func (t *turn) judge() {
	t.Changes, t.Noops, t.Step.Glyphs = nil, nil, nil
	t.Warnings = t.lostAccessWarnings()
	drops := slices.DeleteFunc(slices.Sorted(maps.Keys(t.Drop)), func(key scrolls.Key) bool { return t.Moves[key] })
	for _, g := range t.Set {
		old := t.Layer(g.Key)
		if old == nil && len(drops) > 0 { // the next version of an archive, under another file name
			old = &state.Layer{Key: drops[0], Glyph: t.Drop[drops[0]]}
			t.Supersede(&Kind, old.Key, old.Glyph, "another glyph replaces it")
			drops = drops[1:]
		}
		t.judgeDeclared(g, old)
	}
	for _, key := range drops {
		t.judgeRemoval(key)
	}
}

// files returns "1 file" or "N files".
func files(n int) string { return number(n, "file", "files") }

func originalsAre(n int) string {
	if n == 1 {
		return "the original is"
	}
	return "the originals are"
}

// number formats n with the singular or plural noun.
func number(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// brief returns the archive's totals, like "3 files and 1 directory", followed by the size.
func (s *summary) brief() string {
	text := files(s.files)
	if s.dirs > 0 {
		text += " and " + number(s.dirs, "directory", "directories")
	}
	return text + ", " + phrases.BytesText(s.size)
}

// judgeDeclared adds the plan entry for a declared archive. old is the applied version that it replaces, or nil.
func (t *turn) judgeDeclared(g *scrolls.Glyph, old *state.Layer) {
	var a *summary
	c := port.Change{Effect: port.EffectWrite}
	if old == nil {
		a = t.summarize(g)
		c.Reason = a.installText()
	} else {
		a = t.summarize(g, old.Key)
		c.Before, c.Reason = t.viewOf(old.Glyph), a.replaceText()+t.keepsText()
	}
	c.After = t.view(g, a)
	if !t.Judge(&Kind, old, g, a.acts(), &c, a.driftText()+t.keepsText()) {
		return
	}
	if c.Drift {
		c.Cause = a.driftCause()
	}
	if old == nil && !a.acts() {
		c.Reason = a.brief() + "; already correct"
	}
	if dropped := t.dropped[g.Key]; len(dropped) > 0 {
		c.Reason += fmt.Sprintf("; strip drops %s (%s)", files(len(dropped)), shownNames(dropped))
	}
	t.Declare(&Kind, old, g, c, a.acts())
}

// installText returns the plan's description of an archive that is unpacked for the first time.
func (s *summary) installText() string {
	text := s.brief()
	if n := len(s.replaced); n > 0 {
		text += fmt.Sprintf("; replaces %s that golem did not create (%s); %s kept", files(n), shownNames(s.replaced), originalsAre(n))
	}
	if s.same > 0 {
		text += fmt.Sprintf("; %d of the files are already correct", s.same)
	}
	return text
}

// replaceText returns the plan's reason for an archive whose content or arguments changed.
func (s *summary) replaceText() string {
	var parts []string
	for _, part := range []struct {
		names []string
		one   string
	}{
		{s.fresh, "new"},
		{s.changed, "changed"},
		{s.replaced, "not created by golem and replaced; " + originalsAre(len(s.replaced)) + " kept"},
		{s.gone, "removed"},
		{s.restored, "restored to the original"},
		{s.left, "left alone"},
		{s.handedOver, "now managed by another glyph"},
	} {
		if n := len(part.names); n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s (%s)", n, part.one, shownNames(part.names)))
		}
	}
	if s.same > 0 {
		parts = append(parts, fmt.Sprintf("%d as before", s.same))
	}
	if n := len(s.madeDirs) + len(s.dirMeta) + len(s.goneDirs); n > 0 {
		parts = append(parts, number(n, "directory", "directories")+" with them")
	}
	return "files: " + strings.Join(parts, ", ")
}

// driftCause names the first few paths that somebody else changed.
func (s *summary) driftCause() string {
	const most = 3
	text := strings.Join(s.drift[:min(len(s.drift), most)], ", ")
	if more := len(s.drift) - most; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// driftText names the first few unpacked paths that somebody else changed, with a count like "4 of its 20 paths".
func (s *summary) driftText() string {
	text := s.driftCause()
	if len(s.drift) > 1 {
		text += fmt.Sprintf("; %d of its %d paths", len(s.drift), s.files+s.dirs)
	}
	return text
}

// keepsText returns the plan's phrase about backing up files that were changed by hand, or "" if there are none.
func (t *turn) keepsText() string {
	if n := len(t.Displaces); n > 0 {
		return fmt.Sprintf("; a backup keeps %s changed by hand", files(n))
	}
	return ""
}

// judgeRemoval adds the change for a glyph that was removed from the scroll.
func (t *turn) judgeRemoval(key scrolls.Key) {
	g := t.Drop[key]
	a := t.summarize(nil, key)
	c := port.Change{Effect: port.EffectDelete, Before: t.viewOf(g), After: t.names(map[string]any{"path": t.Resource}, a)}
	var parts []string
	if n := len(a.gone); n > 0 {
		parts = append(parts, files(n)+" removed")
	}
	if n := len(a.restored); n > 0 {
		parts = append(parts, fmt.Sprintf("%d restored to the original (%s)", n, shownNames(a.restored)))
		c.Effect = port.EffectRestore
	}
	if n := len(a.goneDirs); n > 0 {
		parts = append(parts, number(n, "directory", "directories")+" removed")
	}
	if n := len(a.left); n > 0 {
		parts = append(parts, fmt.Sprintf("%d left alone (%s)", n, shownNames(a.left)))
	}
	if n := len(a.handedOver); n > 0 {
		parts = append(parts, fmt.Sprintf("%d now managed by other glyphs (%s)", n, shownNames(a.handedOver)))
	}
	c.Reason = strings.Join(parts, ", ") + t.keepsText()
	if !a.acts() {
		c.Effect, c.Reason = port.EffectForget, "golem created nothing of it"
		if len(a.left)+len(a.handedOver) == 0 {
			c.Reason = "already gone"
		}
		if off := place.MovedOff(t.w, path.Join(t.Resource, "in it")); off != "" {
			c.Reason = "left as it is: " + off
		}
	}
	t.Undeclare(&Kind, key, g, c, a.acts())
}

// judgeUnread builds the plan entries when an archive is not downloaded yet, so that its files are unknown.
func (t *turn) judgeUnread() {
	for _, g := range t.Set {
		old := t.Layer(g.Key)
		if Kind.Same(old, g) {
			t.Noops = append(t.Noops, g.Key)
			continue
		}
		c := port.Change{Effect: port.EffectWrite, After: t.viewOf(g)}
		if old != nil {
			c.Before = t.viewOf(old.Glyph)
		}
		c.Reason = fmt.Sprintf("from %s; apply downloads it and checks its sha256 and contents before it writes anything", fetch.Shown(g.Attrs))
		t.Judge(&Kind, old, g, true, &c, "")
		t.Declare(&Kind, old, g, c, true)
	}
	for _, key := range slices.Sorted(maps.Keys(t.Drop)) {
		if g := t.Drop[key]; !t.Moves[key] {
			c := port.Change{Effect: port.EffectDelete, Reason: "removes its files, except those that the new archive has", Before: t.viewOf(g)}
			t.Undeclare(&Kind, key, g, c, true)
		}
	}
}

// viewOf returns a glyph's path and checksum for the plan's JSON.
func (t *turn) viewOf(g *scrolls.Glyph) map[string]any {
	return map[string]any{"path": t.Resource, "sha256": fetch.Checksum(g.Attrs)}
}

// view returns an archive's fields for the JSON plan: its destination, checksum, totals and changed paths.
func (t *turn) view(g *scrolls.Glyph, a *summary) map[string]any {
	v := t.viewOf(g)
	v["files"], v["directories"], v["bytes"] = a.files, a.dirs, a.size
	return t.names(v, a)
}

// names adds the lists of changed paths to the JSON object v, and returns v.
func (t *turn) names(v map[string]any, a *summary) map[string]any {
	for word, names := range map[string][]string{
		"made": a.fresh, "changed": a.changed, "replaced": a.replaced, "removed": a.gone, "restored": a.restored, "left": a.left, "handed_over": a.handedOver,
		"made_directories": a.madeDirs, "removed_directories": a.goneDirs, "changed_directories": a.dirMeta,
	} {
		if len(names) > 0 {
			shown := make([]string, len(names))
			for i, name := range names {
				shown[i] = strings.ToValidUTF8(name, "\uFFFD")
			}
			v[word] = shown
		}
	}
	if len(a.drift) > 0 {
		v["drift"] = a.drift
	}
	return v
}
