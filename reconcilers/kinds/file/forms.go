package file

import (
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
	return port.CheckEnsure(a)
}
