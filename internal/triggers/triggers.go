// Package triggers decides which changes fire a trigger like reload_on. The engine and the kinds both ask here (ADR 0168).
//
// An entry of a trigger is a path, a key, or a pattern of either. port.Trigger.Matches compares keys only.
package triggers

import (
	"encoding/json"
	"slices"
	"strings"

	"golem/reconcilers/host"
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

// CoversFile is Covers for a glyph that changes the given file, which links may have led to.
func (w Watch) CoversFile(key scrolls.Key, file string) bool {
	return w.Covers(key) || (PathOf(key) != "" && w.coversPath(file))
}

// IsFiredBy reports whether one glyph's part in a step fires the trigger.
func (w Watch) IsFiredBy(s *state.Step, part state.StepGlyph) bool {
	if !part.Changed || part.Unnoticed {
		return false
	}
	if w.coversKey(part.Key) {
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
	case !changesTree(part) || !(w.looksInto(declared) || w.looksInto(real)):
		return false
	case s.Sort != port.ArchiveSort:
		return true // the step does not list the changed paths
	}
	return w.coversUnpacked(s, declared)
}

// coversKey reports whether the trigger names a key, or the file in which that key is an edit.
func (w Watch) coversKey(key scrolls.Key) bool {
	if w.namesKey(key) {
		return true
	}
	if !slices.Contains(EditKinds, key.Kind()) {
		return false
	}
	file := scrolls.MakeKey("file", PathOf(key))
	namesFile := slices.Contains(w.On, string(file)) || slices.Contains(w.On, file.Typed())
	return namesFile && !w.isInOtherTrigger(key)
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

// coversUnpacked reports whether the trigger covers a path that an archive's step changes. declared is the destination
// as the scroll writes it.
func (w Watch) coversUnpacked(s *state.Step, declared string) bool {
	var unpacked struct {
		Paths []struct {
			Path host.Bytes `json:"path"`
		} `json:"paths"`
	}
	if json.Unmarshal(s.Expect, &unpacked) != nil || len(unpacked.Paths) == 0 {
		return true // the archive is not downloaded yet, so any of its paths may change
	}
	for _, changed := range unpacked.Paths {
		real := string(changed.Path)
		if w.coversPath(real) || w.coversPath(declared+strings.TrimPrefix(real, s.Resource)) {
			return true
		}
	}
	return false
}
