package effect

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/scrolls"
)

// maxNamedFiles is the most files that a suggested trigger names one by one. For more, it names their directories.
const maxNamedFiles = 3

// A snippet is a text to write into the scroll.
type snippet struct {
	text string
	// into is the glyph whose block gets the text. Without one, the text is a whole block.
	into         scrolls.Key
	replacesLine bool
}

// instruction returns the words before the text in a finding.
func (a snippet) instruction() string {
	switch {
	case a.into == "":
		return "Add to the scroll:"
	case a.replacesLine:
		return fmt.Sprintf("Change %s to:", a.into)
	}
	return fmt.Sprintf("Add to %s:", a.into)
}

// triggerLines returns the lines that make a scroll reload or restart a unit for some files. g is the glyph of the unit, or nil.
// The text is empty if g has those triggers already.
func triggerLines(w *port.World, files []Pending, g *scrolls.Glyph) snippet {
	s := files[0].commandSubsystem()
	if s != nil {
		g = w.InForce(scrolls.MakeKey("command", s.name))
	}
	actionFor := func(p Pending) string {
		switch {
		case s != nil:
			return "run"
		case g != nil && g.Kind == "process": // a process has no reload_on
			return restart
		}
		return neededAction([]Pending{p})
	}
	var lines []string
	changesLine := false
	for _, action := range []string{reload, restart, "run"} {
		own := slices.DeleteFunc(slices.Clone(files), func(p Pending) bool { return actionFor(p) != action })
		others := slices.DeleteFunc(slices.Clone(files), func(p Pending) bool { return actionFor(p) == action })
		declared := declaredWatch(g, action)
		if entries := extend(declared, own, others); len(entries) > len(declared.On) {
			lines = append(lines, declared.Argument()+" = "+hclList(entries))
			changesLine = changesLine || len(declared.On) > 0
		}
	}
	text := strings.Join(lines, "\n")
	switch {
	case len(lines) == 0:
		return snippet{}
	case g != nil:
		return snippet{text, g.Key, changesLine}
	case s != nil:
		return snippet{text: s.commandBlock(text)}
	case len(lines) == 1:
		return snippet{text: fmt.Sprintf("service %q { %s }", files[0].Unit, text)}
	}
	return snippet{text: fmt.Sprintf("service %q {\n  %s\n}", files[0].Unit, strings.Join(lines, "\n  "))}
}

// declaredWatch returns the trigger that g has for an action. g may be nil.
func declaredWatch(g *scrolls.Glyph, action string) triggers.Watch {
	t := port.Trigger{Action: action}
	if g != nil {
		t.On = slices.Clone(port.Strings(g.Attrs, t.Argument()))
	}
	return triggers.Of(t, g)
}

// extend returns a trigger's entries with those that it lacks for the files. A new entry covers none of the other files.
func extend(watch triggers.Watch, files, others []Pending) []string {
	for _, p := range files {
		if watch.CoversFile(p.Key, p.Path) {
			continue
		}
		entry := triggers.EntryFor(p.Key)
		dir := path.Dir(entry)
		isSharedDir := dir == "/etc/default" || slices.Contains(host.UnitDirs, dir)
		isOwnDir := host.Beneath(dir, "/etc") && !isSharedDir
		holdsOthers := slices.ContainsFunc(others, func(o Pending) bool { return host.Beneath(triggers.PathOf(o.Key), dir) })
		if len(files) > maxNamedFiles && isOwnDir && !holdsOthers {
			entry = dir
		} else if p.isEntryOfSetting() { // the file's other settings then need no restart
			entry = p.Key.Typed()
		}
		watch.On = append(watch.On, entry)
	}
	return watch.On
}

// isEntryOfSetting reports whether p's glyph sets only the setting that needs a start, under a key that lacks the value.
func (p Pending) isEntryOfSetting() bool {
	return namesSetting(p.Key, p.Setting) && strings.HasSuffix(strings.ToLower(p.Key.Parts()[1]), strings.ToLower(p.Setting))
}

// declaringGlyph returns the first service or process glyph that declares any of the units, or nil.
func declaringGlyph(w *port.World, units []string) *scrolls.Glyph {
	for _, unit := range units {
		if g := w.Declares(port.UnitSort, unit); g != nil {
			return g
		}
		if g := w.InForce(scrolls.MakeKey("process", strings.TrimSuffix(unit, ".service"))); g != nil {
			return g
		}
	}
	return nil
}
