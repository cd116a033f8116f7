// Package moves detects recorded directories that root has moved and replaced with a symbolic link (docs/design/files.md). It runs
// before any kind inspects the host, and updates the paths in the journal's snapshot, so that kinds need not handle
// moves.
//
// moves.go finds the links, target.go checks where one leads, and evidence.go compares that directory with the records.
package moves

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Search looks for directories that were moved and replaced with a symbolic link. It checks only the paths of this
// run's glyphs, because other paths may be on a file system that hangs.
type Search struct {
	World    *port.World
	Snapshot *state.Snapshot
	Declared []*scrolls.Glyph
	// InRun reports whether a managed glyph is part of this run.
	InRun  func(*state.Applied) bool
	FormOf func(*scrolls.Glyph) *port.Kind
}

// Follow finds and returns the directories that were moved and replaced with a symbolic link, like /srv/app to /mnt/app,
// and updates their paths in s.Snapshot and s.World. If it cannot verify that a link leads to the moved directory, it
// returns a port.UnavailableError for the glyphs beneath that link.
func (s *Search) Follow() ([]state.MovedDir, error) {
	var found []state.MovedDir
	seen := map[string]bool{}
	for again := len(s.Snapshot.Records)+len(s.Snapshot.MovedDirs) > 0; again; {
		again = false // a directory inside a moved one may have moved, too
		for _, dir := range s.directories() {
			if seen[dir] {
				continue
			}
			m, err := s.examine(dir)
			if err := s.stop(m, err); err != nil {
				return nil, err
			}
			if err == nil && m.To != m.From {
				s.Snapshot.Follow(m)
				s.World.MovedDirs, found, seen[dir], again = s.Snapshot.MovedDirs, append(found, m), true, true
			}
		}
	}
	return found, nil
}

// directories returns all directories on the paths of the run's glyphs, parents first.
func (s *Search) directories() []string {
	dirs := map[string]bool{}
	add := func(g *scrolls.Glyph, p string) {
		if s.FormOf(g).Sort == port.PathSort && g.Kind != "directory" {
			p, _ = host.Split(p)
		}
		for ; len(p) > 1 && !dirs[p]; p, _ = host.Split(p) {
			dirs[p] = true
		}
	}
	for _, g := range s.Declared {
		add(g, s.writtenPath(g))
	}
	for i := range s.Snapshot.Applied {
		switch a := &s.Snapshot.Applied[i]; {
		case !s.InRun(a):
		case a.Sort == port.UserSort:
			if home := s.realPath(a); home != "" {
				add(a.Glyph, home)
				add(a.Glyph, cmp.Or(port.Str(a.Glyph.Attrs, "home"), "/home/"+a.Resource))
			}
		default:
			add(a.Glyph, s.writtenPath(a.Glyph))
			add(a.Glyph, s.realPath(a))
		}
	}
	return slices.Sorted(maps.Keys(dirs))
}

// writtenPath returns a glyph's path as written in the scroll, or "" for a kind that moves do not affect.
func (s *Search) writtenPath(g *scrolls.Glyph) string {
	if sort := s.FormOf(g).Sort; state.NamedByPath(sort) || sort == accessSort || g.Kind == "directory" {
		return port.Str(g.Attrs, "path")
	}
	return ""
}

func (s *Search) realPath(a *state.Applied) string {
	if state.NamedByPath(a.Sort) {
		return a.Resource
	}
	return pathOf(s.Snapshot.Records[host.RecordKey(a.Sort, a.Resource)])
}

func within(p, dir string) bool { return p == dir || host.Beneath(p, dir) }

// examine checks whether dir has moved. If there is no new move, To equals From. It returns an error if the move cannot
// be verified.
func (s *Search) examine(dir string) (state.MovedDir, error) {
	m := state.MovedDir{Link: dir, From: dir, To: dir}
	for _, earlier := range s.World.MovedLinks() {
		if earlier.Link == dir {
			m.From, m.To, m.Mount = earlier.To, earlier.To, earlier.Mount
		}
	}
	n, err := s.World.Look(dir)
	hasMovedBefore := m.From != dir
	switch {
	case err != nil: // planning the glyph reports the error
	case n.Type == host.Dir && hasMovedBefore:
		back := state.MovedDir{Link: dir, From: m.From, To: dir}
		if marks := s.marksIn(m.From); len(marks) > 0 && s.checkRecords(back, marks) == nil {
			return back, nil
		}
	case n.Type == host.Link && !s.isManagedLink(dir):
		if marks := s.marksIn(dir); len(marks) > 0 {
			return s.followLink(state.MovedDir{Link: dir, From: dir}, n, marks)
		}
		if hasMovedBefore {
			return s.followLink(m, n, s.marksIn(m.From))
		}
	}
	return m, nil
}

// isManagedLink reports whether golem has put something other than a directory at a path.
func (s *Search) isManagedLink(p string) bool {
	if rec := s.Snapshot.Records[host.RecordKey(port.PathSort, p)]; rec != nil && leftAt(rec).Type != host.Dir {
		return true
	}
	s.World.SetRecords(s.Snapshot.Records)
	return slices.ContainsFunc(s.World.RecordsOf(port.ArchiveSort), func(rec *state.Record) bool {
		return host.Beneath(p, rec.Resource) && slices.ContainsFunc(archiveMarks(rec), func(k mark) bool { return k.path == p && k.node.Type != host.Dir })
	})
}

// stop turns the reason why golem cannot follow the link m.Link into a port.UnavailableError for the glyphs beneath
// the link. It returns nil if the reason is nil, or no glyph is affected.
func (s *Search) stop(m state.MovedDir, why error) error {
	if why == nil {
		return nil
	}
	var keys []scrolls.Key
	declared := map[scrolls.Key]bool{}
	for _, g := range s.Declared {
		declared[g.Key] = true
		if within(s.writtenPath(g), m.Link) {
			keys = append(keys, g.Key)
		}
	}
	for i := range s.Snapshot.Applied {
		a := &s.Snapshot.Applied[i]
		// A user must not be able to block a glyph's removal by planting a link: the removal may revoke that user's rights. It
		// proceeds, and its reconciler reports any files left behind.
		mayWait := a.Sort != port.UserSort && (declared[a.Key] || !errors.As(why, new(foreignError)))
		isBehind := within(s.realPath(a), m.From) || within(s.writtenPath(a.Glyph), m.Link)
		if mayWait && isBehind && s.InRun(a) {
			keys = append(keys, a.Key)
		}
	}
	if len(keys) == 0 {
		return nil
	}
	err := fmt.Errorf("follow %s, which was a directory and is a link now: %w", host.Quoted(m.Link), why)
	hint := cmp.Or(phrases.HintOf(why), "put the directory back") + "; or give up the undo of the glyphs there with golem state forget"
	return &port.UnavailableError{Keys: keys, Err: phrases.WrapWithHint(err, hint)}
}
