package archives

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/scrolls"
	"golem/state"
)

// A plannedPath is one path of a turn: what an archive had there, what one wants there, and
// what is there now.
type plannedPath struct {
	abs string
	// old is the entry of a layer that goes, changes or is taken over, and oldGlyph the glyph of
	// that layer.
	old      *port.HeldEntry
	oldGlyph *scrolls.Glyph
	// want is the entry that is to be there, and glyph the one that declares it.
	want  *port.ArchiveEntry
	glyph *scrolls.Glyph
	now   host.Node
	// to is what will be there; the same as now if nothing changes.
	to host.Node
	// found is the original: what was there before golem. isNew says that it is seen for the first
	// time.
	found host.Node
	// wrote says that golem changed the file, or what was found there.
	wrote bool
	isNew bool
	// left says that golem lets go of the file and leaves it as it is; handedOver says that this is
	// because another glyph has it now.
	left       bool
	handedOver bool
}

// A turn works out what one turn does to a directory with archives. newTurn fills it in;
// Prepare completes it when the turns before are known.
type turn struct {
	*port.Turn
	ctx context.Context
	w   *port.World
	// held is what the record says of each archive in force, and wants is what each declared
	// archive holds.
	held  map[scrolls.Key]*port.HeldArchive
	wants map[scrolls.Key][]port.ArchiveEntry
	// paths are all paths of the turn, by their name in the directory; order has the same paths, a
	// directory before what is in it.
	paths map[string]*plannedPath
	order []*plannedPath
	// taken are the files that the turn takes over from archives of other leaves.
	taken map[scrolls.Key]map[host.Bytes]bool
	// replacements are the changes in the order in which they are made. The first of them, as many
	// as clearing says, remove what is in the way of the others.
	replacements []*swap.Replacement
	clearing     int
	// made are the directories that the turn makes, outermost first.
	made []string
	// prepared says that the turns before this one are known.
	prepared bool
	// places remembers where the directories of the archive lead.
	places map[string]port.Place
}

// A Sight is what a turn saw at its paths. Unseen says that the archive was not downloaded yet.
type Sight struct {
	Now    map[string]host.Node
	Unseen bool
}

// Same implements port.Sight. A path that only one of the two saw does not count: an earlier
// turn of the run was about it.
func (s Sight) Same(other any) bool {
	was, ok := other.(Sight)
	if !ok {
		return true
	}
	for p, n := range was.Now {
		if now, seen := s.Now[p]; seen && !host.SameNode(now, n) {
			return false
		}
	}
	return true
}

// Turn implements port.Reconciler.
func (Reconciler) Turn(ctx context.Context, w *port.World, r port.Request) (*port.Turn, error) {
	return newTurn(ctx, w, r, false)
}

// newTurn works out a turn. prepared says that the turns before it are known.
func newTurn(ctx context.Context, w *port.World, r port.Request, prepared bool) (*port.Turn, error) {
	t := &turn{
		ctx: ctx, w: w, Turn: &port.Turn{Request: r}, held: map[scrolls.Key]*port.HeldArchive{}, wants: map[scrolls.Key][]port.ArchiveEntry{},
		paths: map[string]*plannedPath{}, taken: map[scrolls.Key]map[host.Bytes]bool{}, prepared: prepared, places: map[string]port.Place{},
	}
	t.Work = t
	if err := t.readRecord(); err != nil {
		return nil, err
	}
	if len(r.Drop) == 0 && r.NoObserve && !slices.ContainsFunc(r.Set, t.isNew) {
		for _, g := range r.Set {
			t.Noops = append(t.Noops, g.Key)
		}
		return t.Turn, nil
	}
	for _, g := range r.Set {
		entries, err := entriesOf(ctx, w, r.Resource, g)
		if errors.Is(err, errNotDownloaded) && !w.Applying && g.Files["source"] == "" {
			t.notDownloaded()
			return t.Turn, nil
		}
		if err != nil {
			return nil, asMistake(g, err)
		}
		t.wants[g.Key] = entries
	}
	if err := t.gather(); err != nil {
		return nil, err
	}
	if err := t.look(); err != nil {
		return nil, err
	}
	return t.Turn, t.planPaths()
}

// readRecord reads what the journal has of the directory.
func (t *turn) readRecord() error {
	for _, l := range t.layers() {
		held, err := port.ReadHeld(l)
		if err != nil {
			return err
		}
		t.held[l.Key] = held
	}
	return nil
}

// layers are the archives in force, as the record has them.
func (t *turn) layers() []state.Layer {
	if t.Record == nil {
		return nil
	}
	return t.Record.Layers
}

// isNew says whether a glyph is new, or another version than the one in force.
func (t *turn) isNew(g *scrolls.Glyph) bool { return !Kind.Same(t.Layer(g.Key), g) }

// pathAt returns the plan for a path, and begins one if there is none.
func (t *turn) pathAt(rel host.Bytes) *plannedPath {
	p := t.paths[string(rel)]
	if p == nil {
		p = &plannedPath{abs: path.Join(t.Resource, string(rel))}
		t.paths[string(rel)] = p
	}
	return p
}

// gather collects the paths that the turn's archives had, and those that they want.
func (t *turn) gather() error {
	for _, l := range t.layers() {
		if t.Drop[l.Key] == nil && !slices.ContainsFunc(t.Set, func(g *scrolls.Glyph) bool { return g.Key == l.Key }) {
			continue
		}
		for i := range t.held[l.Key].Entries {
			e := &t.held[l.Key].Entries[i]
			p := t.pathAt(e.Path)
			p.old, p.oldGlyph = e, l.Glyph
		}
	}
	for _, g := range t.Set {
		for i := range t.wants[g.Key] {
			e := &t.wants[g.Key][i]
			p := t.pathAt(e.Path)
			if p.want != nil && p.want.Type != host.Dir {
				return t.declaredTwice(g, p.glyph.Key, p.abs)
			}
			if p.want == nil || e.Type != host.Dir {
				p.want, p.glyph = e, g
			}
		}
	}
	if err := t.takeFromOthers(); err != nil {
		return err
	}
	for _, rel := range slices.Sorted(maps.Keys(t.paths)) {
		t.order = append(t.order, t.paths[rel])
	}
	// "a-b" sorts before "a/x", which must not part a directory from what is in it.
	slices.SortStableFunc(t.order, func(a, b *plannedPath) int {
		return slices.Compare(strings.Split(a.abs, "/"), strings.Split(b.abs, "/"))
	})
	return nil
}

// takeFromOthers looks at the archives of other leaves in the same directory. An archive that
// stays keeps its files. From one that goes later in the run, this turn takes them over.
func (t *turn) takeFromOthers() error {
	for _, l := range t.layers() {
		if t.Drop[l.Key] != nil || t.wants[l.Key] != nil {
			continue
		}
		for i := range t.held[l.Key].Entries {
			e := &t.held[l.Key].Entries[i]
			p := t.paths[string(e.Path)]
			if p == nil || p.want == nil || e.Type == host.Dir || p.want.Type == host.Dir {
				continue
			}
			if t.w.InForce(l.Key) != nil {
				return t.declaredTwice(p.glyph, l.Key, p.abs)
			}
			p.old, p.oldGlyph = e, l.Glyph
			if t.taken[l.Key] == nil {
				t.taken[l.Key] = map[host.Bytes]bool{}
			}
			t.taken[l.Key][e.Path] = true
		}
	}
	return nil
}

// declaredTwice is the error about a path that something else declares, too.
func (t *turn) declaredTwice(g *scrolls.Glyph, other scrolls.Key, p string) error {
	return &port.AttrError{
		Glyph: g, Attr: "source", Summary: "Declared twice",
		Err: fmt.Errorf("%s is in the archive, and belongs to %s, too; leave it out of the archive: exclude = [%q]",
			host.Quoted(p), other, below(t.Resource, p)),
	}
}

// look observes every path of the turn.
func (t *turn) look() error {
	before, _ := t.Foreseen.(Sight)
	seen := Sight{Now: map[string]host.Node{}}
	for _, p := range t.order {
		n, known := before.Now[p.abs]
		if !known {
			n, known = t.w.Planned(p.abs)
		}
		if !known {
			var err error
			if n, err = t.w.Host.Observe(t.w.Dirs, p.abs, 0); err != nil {
				return err
			}
		}
		if err := t.ctx.Err(); err != nil {
			return err
		}
		p.now, p.to = n, n
		seen.Now[p.abs] = n
	}
	t.Seen = seen
	return nil
}

// notDownloaded makes the turn of an archive that must be downloaded first. The plan can tell
// only that.
func (t *turn) notDownloaded() {
	t.Acts = true
	t.Seen = Sight{Unseen: true}
	t.Begin()
	t.Step.After = t.Record
	t.encode()
	t.judgeUnread()
}

// planPaths works out what becomes of each path, and then the step.
func (t *turn) planPaths() error {
	for _, p := range t.order {
		var err error
		switch {
		case p.want == nil && p.old.Type == host.Dir: // Prepare sees whether it is empty by then
		case p.want == nil:
			err = t.release(p)
		case p.want.Type == host.Dir:
			err = t.dir(p)
		default:
			err = t.file(p)
		}
		if err != nil {
			return err
		}
	}
	for _, p := range t.order {
		t.Acts = t.Acts || p.changes()
	}
	t.finish()
	return nil
}

// changes says whether the path has to change.
func (p *plannedPath) changes() bool { return host.Differs(p.now, p.to) != "" }

// finish makes the step, unless there is nothing to do and nothing to record.
func (t *turn) finish() {
	changed := len(t.Drop) > 0 || slices.ContainsFunc(t.Set, t.isNew)
	if !changed && !t.Acts {
		for _, g := range t.Set {
			t.Noops = append(t.Noops, g.Key)
		}
		t.setLeaves()
		return
	}
	t.Begin()
	t.arrange()
	t.Step.After = t.record()
	t.judge()
	t.encode()
	t.setLeaves()
}

// setLeaves notes what the turn leaves, for the next turn on the directory.
func (t *turn) setLeaves() {
	after := Sight{Now: map[string]host.Node{}}
	if before, ok := t.Foreseen.(Sight); ok {
		maps.Copy(after.Now, before.Now)
	}
	for _, p := range t.order {
		if after.Now[p.abs] = p.to; !p.changes() {
			after.Now[p.abs] = p.now // as it was seen, which the run compares with the host
		}
	}
	t.Leaves = after
}

// arrange puts the changes in order. First goes what is in the way of something of another
// type. Then come directories, files, removed files and removed directories.
func (t *turn) arrange() {
	t.replacements, t.clearing = nil, 0
	var clear, dirs, rest, gone, last []*swap.Replacement
	base := swap.TempName()
	for i, p := range t.order {
		if !p.changes() {
			continue
		}
		s := &swap.Replacement{Path: p.abs, From: p.now, To: p.to, Temp: fmt.Sprintf("%s-%d", base, i)}
		switch {
		case p.to.Type == host.Absent && p.now.Type == host.Dir:
			s.MayStay = true
			last = append(last, s)
		case p.to.Type == host.Absent:
			gone = append(gone, s)
		case p.now.Type != host.Absent && (p.now.Type == host.Dir) != (p.to.Type == host.Dir):
			off := &swap.Replacement{Path: p.abs, From: p.now, To: host.Nothing(), Temp: s.Temp}
			clear = append(clear, off)
			s.From = host.Nothing()
			fallthrough
		default:
			if p.to.Type == host.Dir {
				dirs = append(dirs, s)
			} else {
				rest = append(rest, s)
			}
		}
	}
	slices.Reverse(last)
	slices.Reverse(clear) // what is in a directory before it
	if len(clear) > 0 {
		clear = slices.Concat(gone, last, clear)
		gone, last = nil, nil
	}
	t.clearing = len(clear)
	t.replacements = slices.Concat(clear, dirs, rest, gone, last)
}
