package recursive

import (
	"fmt"
	"strconv"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Sort is the journal's resource type for the contents of recursive directories. The resource name is the declared path.
const Sort = "tree"

// contentsAttr is the internal argument that marks the glyph for a directory's contents. Scrolls cannot set it.
const contentsAttr = "contents"

// Form is the variant of the kind "directory" that manages a directory's contents.
var Form = port.Kind{Sort: Sort, Kind: scrolls.Kind{Name: "directory", Version: 1, LabelAttr: "path", Identity: Identity}}

// arguments holds the arguments of a directory that concern its contents. An unset argument has its zero value.
type arguments struct {
	path, owner, fileMode  string
	recursive, hasFileMode bool
}

func argumentsOf(a scrolls.Attrs) arguments {
	args := arguments{path: port.Str(a, "path"), owner: port.Str(a, "owner"), recursive: a["recursive"] == true}
	args.fileMode, args.hasFileMode = a["file_mode"].(string)
	return args
}

// IsForm reports whether the arguments belong to the glyph for a directory's contents.
func IsForm(a scrolls.Attrs) bool { return a[contentsAttr] != nil }

// Identity returns the parts of the key of a directory, or of its contents.
func Identity(a scrolls.Attrs) []string {
	path := argumentsOf(a).path
	if IsForm(a) {
		return []string{path, "recursive"}
	}
	return []string{path}
}

// Brings returns the implicit glyph that manages a directory's contents. That glyph takes effect only if at least one
// declaration of the directory has recursive = true.
func Brings(a scrolls.Attrs) []scrolls.Brought {
	if IsForm(a) || port.Absent(a) {
		return nil
	}
	return []scrolls.Brought{{Kind: Form.Name, Attrs: contentsOf(a), After: true, Joins: !argumentsOf(a).recursive}}
}

// isRecursive reports whether g has recursive = true. If a directory is declared several times, that is false until a
// recursive declaration is applied.
func isRecursive(g *scrolls.Glyph) bool { return g != nil && argumentsOf(g.Attrs).recursive }

func contentsOf(a scrolls.Attrs) scrolls.Attrs {
	own := scrolls.Attrs{"path": a["path"], contentsAttr: true}
	for _, name := range []string{"owner", "group", "recursive"} {
		if a[name] != nil {
			own[name] = a[name]
		}
	}
	if mode, ok := place.ModeOf(a); ok {
		own["mode"] = host.ModeText(mode)
	}
	if mode, ok := FileModeOf(a); ok {
		own["file_mode"] = host.ModeText(mode)
	}
	return own
}

// FileModeOf returns the declared file_mode, if there is a valid one.
func FileModeOf(a scrolls.Attrs) (int, bool) {
	text := argumentsOf(a).fileMode
	mode, err := strconv.ParseUint(text, 8, 9)
	return int(mode), err == nil && len(text) >= 3 && len(text) <= 4
}

// Check validates a directory's recursive and file_mode arguments.
func Check(a scrolls.Attrs) []scrolls.Problem {
	one := func(attr, summary, detail string) []scrolls.Problem {
		return []scrolls.Problem{{Attr: attr, Summary: summary, Detail: detail}}
	}
	args := argumentsOf(a)
	_, isMode := FileModeOf(a)
	switch {
	case port.Absent(a):
		return nil // the validation of `ensure` already rejects recursive and file_mode
	case args.recursive && host.Protected[args.path]:
		return one("recursive", "Path is protected", fmt.Sprintf(
			"%q is a directory that the system needs, so golem does not change all that is beneath it. Declare a directory in it. "+
				"Perhaps a variable in the path is empty.", args.path))
	case !args.hasFileMode:
		return nil
	case !args.recursive:
		return one("file_mode", "Argument has no effect", "It is for the files beneath a directory with recursive = true. Remove it, or write that.")
	case !isMode:
		return one("file_mode", "Invalid file mode", fmt.Sprintf(
			"%q must be octal digits in quotes, like \"0644\", without a setuid, setgid or sticky bit.", args.fileMode))
	}
	return nil
}

// A spec holds the owner, group and modes to set beneath a directory. host.Any means unmanaged.
type spec struct{ uid, gid, dirMode, fileMode int }

// nothingSet returns the spec that manages no attribute, which is used for an undo.
func nothingSet() spec { return spec{host.Any, host.Any, host.Any, host.Any} }

func specOf(w *port.World, g *scrolls.Glyph) (spec, error) {
	s, owner := nothingSet(), host.Node{UID: host.Any, GID: host.Any}
	err := place.SetOwner(w, &owner, g)
	s.uid, s.gid = owner.UID, owner.GID
	if mode, ok := place.ModeOf(g.Attrs); ok {
		s.dirMode = mode
	}
	if mode, ok := FileModeOf(g.Attrs); ok {
		s.fileMode = mode
	}
	return s, err
}

// on returns the desired owner, group and mode for a path of the given type. An executable file remains executable.
func (s spec) on(typ fileType, executable bool) meta {
	m := meta{uid: s.uid, gid: s.gid, mode: host.Any}
	needsExecuteBits := executable && s.fileMode != host.Any && !s.makesExecutable()
	switch {
	case typ == directory:
		m[mode] = s.dirMode
	case typ == regular && needsExecuteBits:
		m[mode] = s.fileMode | (s.fileMode&0o044)>>2 | 0o100
	case typ == regular:
		m[mode] = s.fileMode
	}
	return m
}

func (s spec) makesExecutable() bool { return s.fileMode != host.Any && s.fileMode&0o111 != 0 }
