package checkpoint

import (
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
)

// Argument is the name of the argument that lists a glyph's data.
const Argument = "checkpoint"

// IsWanted reports whether a run copies a glyph's data before a migration. A rollback and --no-checkpoint make no copy.
func IsWanted(w *port.World, g *scrolls.Glyph) bool {
	return len(port.Strings(g.Attrs, Argument)) > 0 && !w.RollsBack && !w.Host.SkipsCheckpoints
}

// OptOut is the line with which a glyph gets no checkpoint.
const OptOut = Argument + " = []"

// IsWritten reports whether a glyph has the argument, even as an empty list.
func IsWritten(g *scrolls.Glyph) bool { return g.Attrs[Argument] != nil }

// FindsData reports whether a run copies the data that a glyph's kind can find, because the glyph lacks the argument.
func FindsData(w *port.World, g *scrolls.Glyph) bool { return !IsWritten(g) && CopiesFoundData(w) }

// CopiesFoundData reports whether a run takes checkpoints that no glyph has asked for.
func CopiesFoundData(w *port.World) bool {
	return !w.RollsBack && !w.Host.SkipsCheckpoints && w.Host.Checkpoints != ""
}

// An Entry is one element of the argument. It names a path, a database, or a volume with a path inside it.
type Entry struct {
	Text       string // as written, without the "!"
	IsExcluded bool
	Path       string // absolute; in a volume, from the volume's top
	Volume     string
	Database   scrolls.Key
}

// A List is the parsed argument.
type List []Entry

// ListOf parses a glyph's argument. dir is the directory of a compose project, and "" for a command.
func ListOf(a scrolls.Attrs, dir string) (list List) {
	for _, written := range port.Strings(a, Argument) {
		text, isExcluded := strings.CutPrefix(written, "!")
		e := Entry{Text: text, IsExcluded: isExcluded}
		switch first, rest, _ := strings.Cut(text, "/"); {
		case strings.HasPrefix(text, "database:"):
			e.Database = scrolls.Key(text)
		case path.IsAbs(text):
			e.Path = path.Clean(text)
		case dir != "" && (first == "." || first == ".."):
			e.Path = path.Join(dir, text)
		default:
			e.Volume, e.Path = first, path.Clean("/"+rest)
		}
		list = append(list, e)
	}
	return list
}

// Add adds the entry to a set. at is the place of its path on the host.
func (e Entry) Add(set *port.DataSet, at string) {
	item := port.DataItem{Name: e.Text, Path: at, Database: e.Database}
	if e.Volume != "" {
		item.Name = "volume " + e.Text
	}
	if e.IsExcluded {
		set.Except = append(set.Except, item)
	} else {
		set.Items = append(set.Items, item)
	}
}

// DataSetOf returns the paths and databases that a glyph names, unless it is a project. The engine adds the services of its leaf.
func DataSetOf(g *scrolls.Glyph) port.DataSet {
	set := port.DataSet{Key: g.Key}
	for _, e := range ListOf(g.Attrs, "") {
		e.Add(&set, e.Path)
	}
	return set
}

var volumeName = pattern.Of(`^[A-Za-z0-9][A-Za-z0-9_.-]*$`)

// Check validates a glyph's argument without a host. dir is as for ListOf.
func Check(a scrolls.Attrs, dir string) (problems port.Problems) {
	list, isProject := ListOf(a, dir), dir != ""
	for _, e := range list {
		isInside := func(other Entry) bool {
			isCopiedPath := !other.IsExcluded && other.Path != "" && other.Volume == e.Volume
			return isCopiedPath && e.Path != other.Path && changeset.Within(e.Path, other.Path)
		}
		isPath := e.Volume == "" && e.Text != ""
		switch {
		case e.Database != "" && isProject:
			problems.Addf(Argument, "Not a volume or a path", "A project's checkpoint cannot name %s. Name the volume or the directory of its database.", e.Text)
		case e.Database != "" && (e.IsExcluded || e.Text == "database:"):
			problems.Add(Argument, "Not a database's key", `Write a database by its key, like "database:shop". Only a part of a path can be left out with !.`)
		case e.Database != "":
		case strings.ContainsAny(e.Text, "*\x00\n"):
			problems.Addf(Argument, "Not a plain path", "%q must name one file or directory, without patterns.", e.Text)
		case !isPath && !isProject:
			problems.Addf(Argument, "Not a path or a database",
				`%q must be an absolute path, or the key of a database on this host, like "database:shop". golem cannot copy a database on another host.`, e.Text)
		case !isPath && !volumeName().MatchString(e.Volume):
			problems.Addf(Argument, "Not a volume or a path", `%q must be a volume of the compose file, like "db", or a path, like "./data".`, e.Text)
		case isPath && isSystems(e.Path):
			problems.Addf(Argument, "Not an application's data", "%s belongs to the system. Name the application's own directory.", e.Path)
		case e.IsExcluded && !slices.ContainsFunc(list, isInside):
			problems.Addf(Argument, "Nothing to leave out", `%q is not inside any other entry. Write the whole and then its part, like ["./data", "!./data/library"].`, e.Text)
		}
	}
	return problems
}

func isSystems(file string) bool { return host.Protected[file] || host.IsKernels(file) }

// UnknownDataError returns the error for an entry that names nothing on this host.
func UnknownDataError(err error) error {
	return &port.AttrError{Attr: Argument, Summary: "Data cannot be copied", Err: err}
}
