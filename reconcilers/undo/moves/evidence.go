package moves

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

const accessSort, gitSort = "access", "git"

// A mark is a file, link or directory that the journal expects at a path. Marks identify a directory after a move.
type mark struct {
	path string
	node host.Node
	// proves is true if finding this one path identifies the moved directory, because an unrelated one is unlikely to
	// have it. Examples are a file or link that golem wrote, and a git checkout.
	proves bool
	// edits lists golem's edits, like lines, in a file that others may have changed since.
	edits []state.Layer
}

func typeMark(p string, typ host.Type, proves bool) mark {
	return mark{path: p, node: host.Node{Type: typ, UID: host.Any}, proves: proves}
}

// recordAfter decodes the fields of Record.After that hold the path of an access grant or a home directory.
type recordAfter struct {
	Granted []struct {
		Path host.Bytes `json:"path"`
		Dir  bool       `json:"dir"`
	} `json:"paths"`
	Home string `json:"made_home"`
}

// pathOf returns the resolved path that a journal record is about, or "". For an `access` glyph on a file, it returns
// the file's directory.
func pathOf(rec *state.Record) string {
	var after recordAfter
	switch {
	case rec == nil:
		return ""
	case state.NamedByPath(rec.Sort):
		return rec.Resource
	case rec.Sort != accessSort && rec.Sort != port.UserSort, json.Unmarshal(rec.After, &after) != nil:
		return "" // no path, or a damaged record, which its reconciler reports
	case len(after.Granted) == 0:
		return after.Home
	case after.Granted[0].Dir:
		return string(after.Granted[0].Path)
	}
	return path.Dir(string(after.Granted[0].Path))
}

func leftAt(rec *state.Record) host.Node {
	var after port.PathAfter
	if json.Unmarshal(rec.After, &after) != nil {
		return host.Nothing()
	}
	return after.Node
}

// marksIn returns the files, links and directories that the journal expects at or beneath dir, for all scrolls, sorted by path.
func (s *Search) marksIn(dir string) (all []mark) {
	for _, rec := range s.Snapshot.Records {
		switch p := pathOf(rec); {
		case !within(p, dir):
		case rec.Sort == port.PathSort:
			all = append(all, s.pathMarks(rec)...)
		case rec.Sort == port.ArchiveSort:
			all = append(all, archiveMarks(rec)...)
		case rec.Sort == gitSort:
			all = append(all, typeMark(p+"/.git", host.Dir, true))
		default:
			all = append(all, typeMark(p, host.Dir, false))
		}
	}
	slices.SortFunc(all, func(a, b mark) int { return strings.Compare(a.path, b.path) })
	return all
}

func (s *Search) pathMarks(rec *state.Record) []mark {
	k := mark{path: rec.Resource, node: leftAt(rec)}
	if k.node.Type == host.Absent {
		found, err := port.FoundAt(rec.Resource, rec)
		if err != nil || found.Type == host.Absent {
			return nil // golem may never have seen the directory
		}
		return []mark{typeMark(path.Join(path.Dir(rec.Resource), found.Aside), host.Dir, found.Aside != "")}
	}
	for _, layer := range rec.Layers {
		switch kind := s.FormOf(layer.Glyph); {
		case kind == nil || k.node.Type == host.Dir:
		case kind.Edit != nil:
			k.proves, k.edits = true, append(k.edits, layer)
		case kind.IsBase():
			k.proves = true
		}
	}
	return []mark{k}
}

func archiveMarks(rec *state.Record) (all []mark) {
	for _, layer := range rec.Layers {
		held, err := port.ReadHeld(layer)
		if err != nil {
			continue // the archive reconciler reports a damaged record
		}
		for _, e := range held.Entries {
			k := typeMark(path.Join(rec.Resource, string(e.Path)), e.Type, e.Type != host.Dir)
			k.node.Hash, k.node.Target = e.Hash, e.Target
			all = append(all, k)
		}
	}
	return all
}

// checkRecords returns an error unless m.To holds the contents that the journal expects in m.From. One distinctive
// match, like a file that golem wrote, is enough; other differences count as drift. If nothing distinctive is
// expected, every path must match.
func (s *Search) checkRecords(m state.MovedDir, marks []mark) error {
	for _, rec := range s.Snapshot.Records {
		if to := m.Path(rec.Resource); to != rec.Resource && state.NamedByPath(rec.Sort) && s.Snapshot.Records[host.RecordKey(rec.Sort, to)] != nil {
			return fmt.Errorf("golem has records of the same paths in %s", host.Quoted(m.To))
		}
	}
	if slices.ContainsFunc(marks, func(k mark) bool { return k.proves && s.isAt(k, m.Path(k.path)) }) {
		return nil
	}
	for _, k := range marks {
		if k.proves || !s.isAt(k, m.Path(k.path)) {
			cause := fmt.Sprintf("%s is not what golem left at %s", host.Quoted(m.Path(k.path)), host.Quoted(k.path))
			return phrases.WithHint(cause, "finish the move, with the owners of the files")
		}
	}
	return nil
}

// isAt reports whether the path p holds the file, link or directory that k describes. It follows root's symbolic links,
// because a subdirectory may also have moved.
func (s *Search) isAt(k mark, p string) bool {
	at, err := s.World.Resolve(p, k.node.Type == host.Dir)
	if err != nil {
		return false
	}
	var keep int64
	if len(k.edits) > 0 {
		keep = host.MaxEditSize
	}
	n, err := s.World.Host.Observe(s.World.Dirs, at.Real, keep)
	switch {
	case err != nil || n.Type != k.node.Type:
		return false
	case !k.proves:
		return k.node.UID == host.Any || k.node.UID == n.UID
	case n.Hash == k.node.Hash && n.Target == k.node.Target:
		return true
	}
	return slices.ContainsFunc(k.edits, func(l state.Layer) bool { return s.FormOf(l.Glyph).Edit.Holds(l.Glyph, n.Data) })
}
