package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A plannedPath holds the recorded, declared, current and planned state of one path in an archive's destination.
type plannedPath struct {
	abs string
	// old is the journal's entry for this path if an archive unpacked it in an earlier run. oldGlyph is that archive's glyph.
	old      *port.HeldEntry
	oldGlyph *scrolls.Glyph
	// want is the declared entry, and glyph is the archive that contains it.
	want  *port.ArchiveEntry
	glyph *scrolls.Glyph
	now   host.Node
	// The field to is the path's planned state. It equals the current state if nothing changes.
	to host.Node
	// found is the state from before golem managed the path. isNew is true if the journal does not have that state yet.
	found host.Node
	// wrote is true if golem changes the file now or has changed it before.
	wrote bool
	isNew bool
	// left is true if golem stops managing the file without changing it. handedOver is also true if another glyph now
	// manages the file.
	left       bool
	handedOver bool
}

// A turn is the planned change of one directory into which archives are unpacked. newTurn fills it in, and Prepare
// completes it once the changes that precede it in the run are planned.
type turn struct {
	*port.Turn
	ctx context.Context
	w   *port.World
	// held has the recorded entries of each applied archive, and wants has the entries of each declared archive.
	held  map[scrolls.Key]*port.HeldArchive
	wants map[scrolls.Key][]port.ArchiveEntry
	// dropped has the files that strip drops from each new or changed archive.
	dropped map[scrolls.Key][]string
	// paths has all affected paths by relative name. order has the same paths, each directory before its contents.
	paths map[string]*plannedPath
	order []*plannedPath
	// taken has the files that pass from an old archive, which the run removes later, to a declared archive. It is keyed by
	// the old archive.
	taken map[scrolls.Key]map[host.Bytes]bool
	// replacements are the file changes in execution order. The field clearing counts the first few, which remove obstacles,
	// like a file where a directory must be created.
	replacements []*replace.Replacement
	clearing     int
	// made lists the directories to create, outermost first.
	made []string
	// prepared is true once the run's earlier changes are planned.
	prepared bool
	// places caches the resolved location of each directory.
	places map[string]port.Place
	times  fileTimes
}

// A Sight is the observed state of an archive's paths on the host. Unseen is true if the archive is not downloaded yet.
type Sight struct {
	Now    map[string]host.Node
	Unseen bool
}

// Same reports whether two observations of an archive's paths agree, such as those of the plan and the apply. It ignores a
// path that only one of them has: the plan omits paths that the run itself changes before it unpacks the archive.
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

// newTurn plans the change of one destination directory. prepared is true if the run's earlier changes are already planned.
func newTurn(ctx context.Context, w *port.World, r port.Request, prepared bool) (*port.Turn, error) {
	t := &turn{
		ctx: ctx, w: w, Turn: &port.Turn{Request: r}, held: map[scrolls.Key]*port.HeldArchive{}, wants: map[scrolls.Key][]port.ArchiveEntry{},
		paths: map[string]*plannedPath{}, taken: map[scrolls.Key]map[host.Bytes]bool{}, prepared: prepared, places: map[string]port.Place{},
		dropped: map[scrolls.Key][]string{},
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
		list, err := listOf(ctx, w, r.Resource, g)
		if errors.Is(err, errNotDownloaded) && !w.Applying && g.Files["source"] == "" {
			t.notDownloaded()
			return t.Turn, nil
		}
		if err != nil {
			return nil, asSourceError(g, err)
		}
		t.wants[g.Key], t.dropped[g.Key] = list.Entries, list.Dropped
	}
	t.readTimes()
	if err := t.gather(); err != nil {
		return nil, err
	}
	if err := t.look(); err != nil {
		return nil, err
	}
	return t.Turn, t.planPaths()
}

// readRecord decodes the recorded entries of the directory's archives into t.held.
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

// layers returns the journal's entry for each archive that is unpacked in the directory.
func (t *turn) layers() []state.Layer {
	if t.Record == nil {
		return nil
	}
	return t.Record.Layers
}

// isNew reports whether a glyph is new, or differs from its applied version.
func (t *turn) isNew(g *scrolls.Glyph) bool { return !Kind.Same(t.Layer(g.Key), g) }

// pathAt returns the plannedPath for a relative name, and creates it if needed.
func (t *turn) pathAt(rel host.Bytes) *plannedPath {
	p := t.paths[string(rel)]
	if p == nil {
		p = &plannedPath{abs: path.Join(t.Resource, string(rel))}
		t.paths[string(rel)] = p
	}
	return p
}

// gather collects the paths of the archives, as last applied and as declared now.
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
	// Sort by path components: as plain strings, "a-b" would come between "a" and "a/x".
	slices.SortStableFunc(t.order, func(a, b *plannedPath) int {
		return slices.Compare(strings.Split(a.abs, "/"), strings.Split(b.abs, "/"))
	})
	return nil
}

// takeFromOthers handles a file that another archive has unpacked into the same directory. If that archive is removed
// later in the run, the declared archive takes the file over. If it stays, the conflict is an error.
func (t *turn) takeFromOthers() error {
	for _, l := range t.layers() {
		if t.Drop[l.Key] != nil || t.wants[l.Key] != nil {
			continue
		}
		for i := range t.held[l.Key].Entries {
			e := &t.held[l.Key].Entries[i]
			p := t.paths[string(e.Path)]
			isWantedFile := p != nil && p.want != nil && p.want.Type != host.Dir
			if !isWantedFile || e.Type == host.Dir {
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

// declaredTwice returns the error for a path that both the archive g and another glyph would manage.
func (t *turn) declaredTwice(g *scrolls.Glyph, other scrolls.Key, p string) error {
	return &port.AttrError{
		Glyph: g, Attr: "source", Summary: "Path is declared twice",
		Err: fmt.Errorf("%s is in the archive, and belongs to %s, too; leave it out of the archive: exclude = [%q]",
			host.Quoted(p), other, below(t.Resource, p)),
	}
}

// look reads the current state of each path, or uses its predicted state if the run changes it earlier.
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

// notDownloaded plans a placeholder change for an archive that is not downloaded yet, so its paths are unknown.
func (t *turn) notDownloaded() {
	t.Acts = true
	t.Seen = Sight{Unseen: true}
	t.Begin()
	t.Step.After = t.Record
	t.encode()
	t.judgeUnread()
}

// planPaths decides the target state of each path, and then builds the journal entry.
func (t *turn) planPaths() error {
	for _, p := range t.order {
		var err error
		switch {
		case p.want == nil && p.old.Type == host.Dir: // Prepare removes the directory if it ends up empty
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

// changes reports whether the path's planned state differs from its current one.
func (p *plannedPath) changes() bool { return host.Differs(p.now, p.to) != "" }

// finish builds the journal and plan entries, unless there is nothing to do and nothing to record.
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

// setLeaves stores in t.Leaves the state in which this change leaves the paths. The next change to the same directory is
// planned from that state.
func (t *turn) setLeaves() {
	after := Sight{Now: map[string]host.Node{}}
	if before, ok := t.Foreseen.(Sight); ok {
		maps.Copy(after.Now, before.Now)
	}
	for _, p := range t.order {
		after.Now[p.abs] = p.to
		if !p.changes() {
			after.Now[p.abs] = p.now // keep the observation, which the apply compares with the host
		}
	}
	t.Leaves = after
}

// arrange builds t.replacements. It first removes the paths that change between file and directory. Then it creates
// directories, writes files, removes files, and removes directories.
func (t *turn) arrange() {
	t.replacements, t.clearing = nil, 0
	var clear, dirs, rest, gone, last []*replace.Replacement
	base := replace.TempName()
	for i, p := range t.order {
		if !p.changes() {
			continue
		}
		s := &replace.Replacement{Path: p.abs, From: p.now, To: p.to, Temp: fmt.Sprintf("%s-%d", base, i)}
		switch {
		case p.to.Type == host.Absent && p.now.Type == host.Dir:
			s.MayStay = true
			last = append(last, s)
		case p.to.Type == host.Absent:
			gone = append(gone, s)
		case p.now.Type != host.Absent && (p.now.Type == host.Dir) != (p.to.Type == host.Dir):
			off := &replace.Replacement{Path: p.abs, From: p.now, To: host.Nothing(), Temp: s.Temp}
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
	slices.Reverse(clear) // contents before their directory
	if len(clear) > 0 {
		clear = slices.Concat(gone, last, clear)
		gone, last = nil, nil
	}
	t.clearing = len(clear)
	t.replacements = slices.Concat(clear, dirs, rest, gone, last)
}
