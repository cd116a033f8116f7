package paths

import (
	"fmt"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A file, directory or link may be declared absent. A file may also be declared without content, so that golem manages
// only its mode, owner or group. These variants ("forms") of a kind have the same key as the kind itself.

// ensureAttr is the ensure argument of files, directories and links.
var ensureAttr = port.EnsureAttr("removes what is at the path. It comes back when you remove the glyph from the scroll.")

// nothing supplies the desired state for ensure = "absent": the path does not exist.
var nothing = &port.Base{
	Type: host.Absent,
	Make: func(*port.World, *scrolls.Glyph, *scrolls.Glyph, host.Node, host.Node) (host.Node, error) {
		return host.Nothing(), nil
	},
}

var (
	absentFile      = port.Kind{Sort: port.PathSort, Kind: fileWords, Base: nothing}
	absentDirectory = port.Kind{Sort: port.PathSort, Kind: directoryWords, Base: nothing}
	absentLink      = port.Kind{Sort: port.PathSort, Kind: linkWords, Base: nothing}
	partOfFile      = port.Kind{Sort: port.PathSort, Kind: fileWords}
)

// formOfFile returns the port.Kind that handles a file with ensure = "absent", with overwrite = false, or without
// content. It returns nil for an ordinary file.
func formOfFile(a scrolls.Attrs) *port.Kind {
	switch {
	case port.Absent(a):
		return &absentFile
	case !hasContent(a) || isInitial(a):
		return &partOfFile
	}
	return nil
}

// absentAs returns a function for port.Kind.Form. It yields the given Kind if a glyph has ensure = "absent", and else nil.
func absentAs(form *port.Kind) func(scrolls.Attrs) *port.Kind {
	return func(a scrolls.Attrs) *port.Kind {
		if port.Absent(a) {
			return form
		}
		return nil
	}
}

// isNothing reports whether g declares a file, directory or link absent.
func isNothing(g *scrolls.Glyph) bool { return kindOf(g).Base == nothing }

// declaresAbsent reports whether l is a file, directory or link with ensure = "absent". l may be nil.
func declaresAbsent(l *state.Layer) bool { return l != nil && isNothing(l.Glyph) }

// checkEnsure validates the ensure argument, and its combination with the other arguments.
func checkEnsure(a scrolls.Attrs, args arguments) []scrolls.Problem {
	if args.purge && !args.absent {
		return []scrolls.Problem{{Attr: "purge", Summary: "Argument has no effect", Detail: `It only lets ensure = "absent" delete a directory with all its files. It removes no stray files from a directory that stays. Remove it.`}}
	}
	return port.CheckEnsure(a, "path", "purge")
}

// refuseNothing returns an error if golem must not remove a path that is declared absent.
func (t *turn) refuseNothing(p string, kind *port.Kind) error {
	isDir := kind.Name == DirectoryKind.Name
	there := t.now.Type
	switch {
	case len(t.edits) > 0:
		return fmt.Errorf("%s is declared absent, and %s changes it: remove one of the two", p, t.edits[0].Key)
	case there == host.Absent:
		return nil
	case there == host.Dir && !isDir:
		return fmt.Errorf("%s is a directory; to remove it, declare a directory with ensure = \"absent\"", p)
	case there != host.Dir && isDir:
		return fmt.Errorf("%s is a %s; to remove it, declare a %[2]s with ensure = \"absent\"", p, there)
	case there == host.File && t.now.Links > 1:
		return fmt.Errorf("%s has %d names (hard links); golem could not restore it as one of them", p, t.now.Links)
	case t.now.Mount:
		return fmt.Errorf("%s cannot be removed: something is mounted on it", p)
	}
	return nil
}

// judgeNothing adds the plan's entry for a glyph that declares its path absent.
func (t *turn) judgeNothing(g *scrolls.Glyph, kind *port.Kind) {
	acts := t.bare.Type != host.Absent
	c := port.Change{Effect: port.EffectDelete, There: true}
	if acts {
		c.Before, c.Diff = t.view(t.bare), t.diff(t.bare, host.Nothing())
		c.Reason, c.Detail = "golem did not create it; the original is kept", t.ownerText(t.bare)
		if aside := t.asideText(t.bare); aside != "" {
			c.Reason = "with all that is in it; it is kept in " + aside
		}
	}
	old := t.wasBase(g)
	if old != nil && t.bare.Aside == "" {
		c.Reason = "declared absent now"
	}
	t.hide(&c, g)
	if t.Judge(kind, old, g, acts, &c, t.driftText(g, "type")) {
		t.Declare(kind, old, g, c, acts)
	}
}

// wasBase returns the journal's entry for the glyph that declared the whole file, directory or link until now. If there is
// none, it returns the entry for an earlier version of g that set only the mode or owner, or nil.
func (t *turn) wasBase(g *scrolls.Glyph) *state.Layer {
	if t.surface.base == nil && t.surface.part != nil && t.surface.part.Key == g.Key {
		return t.surface.part
	}
	return t.surface.base
}
