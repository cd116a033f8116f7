// Package triggers decides which changes fire a trigger like reload_on. The engine and the kinds both ask here (docs/design/triggers.md).
//
// An entry of a trigger is a path, a key, or a pattern of either. port.Trigger.Matches compares keys only.
package triggers

import (
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Watch is a trigger together with the glyph that declares the trigger.
type Watch struct {
	port.Trigger
	Glyph *scrolls.Glyph // may be nil
}

// Of returns the Watch of one of g's triggers.
func Of(t port.Trigger, g *scrolls.Glyph) Watch { return Watch{t, g} }

// OfCommand returns the Watch of a command's triggered_by.
func OfCommand(g *scrolls.Glyph) Watch {
	return Watch{port.Trigger{Action: "run", On: port.Strings(g.Attrs, "triggered_by")}, g}
}

// Covers reports whether a change of the glyph with this key may fire the trigger.
func (w Watch) Covers(key scrolls.Key) bool {
	return w.coversKey(key) || w.coversPath(PathOf(key)) || (hasTree(key) && w.looksInto(PathOf(key)))
}

// CoversGlyph is Covers for a whole glyph, which also tells the files that its kind writes, like the unit of a process.
func (w Watch) CoversGlyph(g *scrolls.Glyph) bool {
	return w.Covers(g.Key) || len(w.watchedFilesOf(g)) > 0
}

// CoversFile is Covers for a glyph that changes the given file, which links may have led to.
func (w Watch) CoversFile(key scrolls.Key, file string) bool {
	return w.Covers(key) || (PathOf(key) != "" && w.coversPath(file))
}

// IsFiredBy reports whether one glyph's part in a step fires the trigger.
func (w Watch) IsFiredBy(s *state.Step, part state.StepGlyph) bool {
	if !part.Changed || part.Unnoticed {
		return false
	}
	if w.coversKey(part.Key) || w.coversWrittenFile(s, part) {
		return true
	}
	declared := PathOf(part.Key)
	if declared == "" {
		return false
	}
	real := declared
	if IsPath(s.Resource) {
		real = s.Resource
	}
	switch {
	case w.coversPath(declared) || (real != declared && w.coversPath(real)):
		return true
	case !mayChangeTree(part) || !(w.looksInto(declared) || w.looksInto(real)):
		return false
	}
	changed, isKnown := port.TraitsOf(part.Key.Kind()).Path.ChangedBy(s)
	return !isKnown || slices.ContainsFunc(changed, func(p string) bool {
		return w.coversPath(p) || w.coversPath(declared+strings.TrimPrefix(p, s.Resource))
	})
}

// coversWrittenFile reports whether a step changes a watched file that a glyph's kind claims.
func (w Watch) coversWrittenFile(s *state.Step, part state.StepGlyph) bool {
	watched := slices.Concat(w.watchedFilesOf(part.Old), w.watchedFilesOf(part.New))
	if len(watched) == 0 {
		return false
	}
	changed, isKnown := port.TraitsOf(part.Key.Kind()).Path.ChangedBy(s)
	return !isKnown || slices.ContainsFunc(watched, func(file string) bool { return slices.Contains(changed, file) })
}

// watchedFilesOf returns the files of a glyph's port.Claims.Writes that the trigger's paths cover. g may be nil.
func (w Watch) watchedFilesOf(g *scrolls.Glyph) (watched []string) {
	if g == nil || !slices.ContainsFunc(w.On, IsPath) {
		return nil
	}
	writes := port.TraitsOf(g.Kind).Claims.Writes
	if writes == nil {
		return nil
	}
	for _, file := range writes(g) {
		if w.coversPath(file) {
			watched = append(watched, file)
		}
	}
	return watched
}

// coversKey reports whether the trigger names a key, or the file in which that key is an edit.
func (w Watch) coversKey(key scrolls.Key) bool {
	if w.namesKey(key) {
		return true
	}
	if port.TraitsOf(key.Kind()).Path.Change != port.EditsFile {
		return false
	}
	namesFile := func(kind string) bool {
		file := scrolls.MakeKey(kind, PathOf(key))
		return slices.Contains(w.On, string(file)) || slices.Contains(w.On, file.Typed())
	}
	return slices.ContainsFunc(port.KindsWith(port.WritesFile), namesFile) && !w.isInOtherTrigger(key)
}

func (w Watch) namesKey(key scrolls.Key) bool {
	hasKeys := slices.ContainsFunc(w.On, func(entry string) bool { return !IsPath(entry) })
	return hasKeys && w.Matches(key)
}

// isInOtherTrigger reports whether another trigger of the same glyph names a key.
func (w Watch) isInOtherTrigger(key scrolls.Key) bool {
	for _, argument := range []string{"reload_on", "restart_on"} {
		if w.Glyph != nil && argument != w.Argument() && (port.Trigger{On: port.Strings(w.Glyph.Attrs, argument)}).Matches(key) {
			return true
		}
	}
	return false
}

func (w Watch) coversPath(p string) bool {
	return p != "" && slices.ContainsFunc(w.On, func(entry string) bool { return IsPath(entry) && Contains(entry, p) })
}

// looksInto reports whether the trigger has a path that lies beneath a directory.
func (w Watch) looksInto(dir string) bool {
	return slices.ContainsFunc(w.On, func(entry string) bool { return IsPath(entry) && relate(entry, dir) == above })
}
