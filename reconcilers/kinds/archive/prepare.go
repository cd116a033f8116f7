package archive

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/fetch"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Prepare implements port.Reconciler. It finds the directories to create and to remove, and checks for obstacles.
func (Reconciler) Prepare(ctx context.Context, w *port.World, t *port.Turn) error {
	k, ok := t.Work.(*turn)
	if !ok {
		return nil
	}
	k.w, k.Turn = w, t
	if k.moved() {
		request := k.Request
		request.Foreseen = nil // w now has the results of all earlier changes
		again, err := newTurn(k.ctx, w, request, true)
		if err != nil {
			return err
		}
		*t = *again
		k = t.Work.(*turn)
		k.Turn = t
	}
	seen, looked := k.Seen.(Sight)
	if !looked {
		return nil
	}
	if seen.Unseen {
		return deferFailedDownload(w, t)
	}
	maps.DeleteFunc(seen.Now, func(p string, _ host.Node) bool {
		_, foreseen := w.Planned(p)
		return foreseen // the state was predicted, not observed, so the apply must not compare it with the host
	})
	if t.Step == nil {
		return nil
	}
	k.prepared = true
	if err := k.clashes(); err != nil {
		return err
	}
	return k.complete()
}

// moved reports whether an earlier change of the run affects one of the paths, so that t must be planned again.
func (t *turn) moved() bool {
	for _, p := range t.order {
		if n, ok := t.w.Planned(p.abs); ok && !host.SameNode(n, p.now) {
			return true
		}
		if p.old != nil && p.old.Found != nil && p.old.Found.Provenance != nil {
			return true // the archive overwrote a file of a package or user; if the run removes those, the file to restore changes
		}
	}
	return false
}

// clashes returns an error if another glyph still manages one of the new files at this point of the run.
func (t *turn) clashes() error {
	for _, p := range t.order {
		if p.want == nil || p.want.Type == host.Dir || p.old != nil {
			continue
		}
		var holder scrolls.Key
		if r := t.w.Record(port.PathSort, p.abs); r != nil && len(r.Layers) > 0 {
			holder = r.Layers[0].Key
		}
		for _, h := range t.w.HoldersOf(p.abs) {
			if h.Resource == t.Resource || h.Entry.Type == host.Dir {
				continue
			}
			if holder = h.Layer.Key; InForce(t.w, h.Layer) {
				return t.declaredTwice(p.glyph, holder, p.abs)
			}
		}
		if _, released := t.w.Planned(p.abs); holder != "" && (t.w.Applying || !released) {
			return t.wrong(p, fmt.Errorf("%s is in the archive, and belongs to %s until that goes, later in this run; "+
				"declare the archive behind it, or apply once without", host.Quoted(p.abs), holder))
		}
	}
	return nil
}

// complete plans the parts that depend on earlier changes: missing parents, the check for free space, the list of
// created directories, and the removal of empty directories.
func (t *turn) complete() error {
	for _, s := range t.replacements[:t.clearing] {
		t.w.SetPlanned(s.Path, s.To)
	}
	if err := t.releaseDirs(); err != nil {
		return err
	}
	t.arrange() // again, now with the removed directories
	t.made = nil
	defer func() { t.Replacement = nil }()
	var room int64
	for _, s := range t.replacements {
		s.Parents = nil
		if err := t.prepareOne(s); err != nil {
			return err
		}
		if s.To.Type == host.File && s.From.Hash != s.To.Hash {
			room += s.To.Size
		}
	}
	if err := t.checkRoom(room); err != nil {
		return err
	}
	t.recordCreatedDirs()
	t.Acts, t.Touches = len(t.replacements) > 0, slices.Clone(t.made)
	for _, s := range t.replacements {
		t.Touches = append(t.Touches, s.Path)
	}
	t.Step.After = t.record()
	t.judge()
	t.encode()
	t.setLeaves()
	return t.addDiffs()
}

// prepareOne checks that a replacement is possible, and records the directories that it creates.
func (t *turn) prepareOne(s *replace.Replacement) error {
	t.Replacement = s
	if s.From.Type == host.Dir && s.To.Type != host.Dir && !s.MayStay {
		names, err := t.w.Names(s.Path)
		if err == nil && len(names) > 0 {
			err = fmt.Errorf("%s is not empty: it holds %s", host.Quoted(s.Path), port.SomeNames(names))
		}
		if err != nil {
			return err
		}
	}
	if err := host.CheckFlags(s.Path, s.From); err != nil {
		return err
	}
	if err := place.FindParents(t.w, t.Turn); err != nil {
		return err
	}
	if err := place.CheckWritable(t.w, t.Turn); err != nil {
		return err
	}
	for _, up := range s.Parents {
		t.made = append(t.made, up.Path)
	}
	if s.To.Type == host.Dir && s.From.Type == host.Absent {
		t.made = append(t.made, s.Path)
	}
	t.w.SetPlanned(s.Path, s.To)
	return nil
}

// recordCreatedDirs updates the journal's list of directories that golem created. It records no owner, because the archive's
// glyph sets that.
func (t *turn) recordCreatedDirs() {
	for _, p := range t.order {
		staysDir := p.want != nil && p.want.Type == host.Dir && p.now.Type == host.Dir
		if !staysDir || !isOnlyParent(t.w, p.abs) {
			continue
		}
		if body, _ := t.w.MadeDir(p.abs); body.Node.UID != host.Any || body.Node.Mode != p.want.Mode {
			body.Node = host.Node{Type: host.Dir, Mode: p.want.Mode, UID: host.Any, GID: host.Any, Flags: host.Any}
			t.SetLedger(t.w, p.abs, &body)
		}
	}
	for _, s := range t.replacements {
		switch {
		case s.From.Type == host.Absent && s.To.Type == host.Dir:
			if body, ok := t.w.MadeDir(s.Path); ok && !body.Made {
				continue
			}
			n := host.Node{Type: host.Dir, Mode: s.To.Mode, UID: host.Any, GID: host.Any, Flags: host.Any}
			t.SetLedger(t.w, s.Path, &port.LedgerBody{Made: true, Node: n})
		case s.From.Type == host.Dir && s.To.Type != host.Dir:
			t.SetLedger(t.w, s.Path, nil)
		}
	}
}

// releaseDirs plans the directories that golem created and the archive no longer has. A directory that another glyph needs
// becomes an ordinary parent. Otherwise it is removed if empty, or left for the cleanup at the end of the run.
func (t *turn) releaseDirs() error {
	for _, p := range t.order { // plan the removals first, so that emptied directories look empty
		if p.changes() && p.to.Type == host.Absent {
			t.w.SetPlanned(p.abs, p.to)
		}
	}
	for _, p := range slices.Backward(t.order) {
		if p.want != nil || p.old == nil || p.old.Type != host.Dir {
			continue
		}
		p.to = p.now
		if p.now.Type != host.Dir || !isOnlyParent(t.w, p.abs) || len(t.w.Claims(p.abs)) > 0 {
			continue
		}
		if t.w.Needed(p.abs) {
			if err := t.becomeParent(p); err != nil {
				return err
			}
			continue
		}
		names, err := t.w.Names(p.abs)
		if err != nil {
			return err
		}
		if len(names) == 0 {
			p.to = host.Nothing()
			t.w.SetPlanned(p.abs, p.to)
		}
	}
	return nil
}

// becomeParent handles a directory that the archive no longer contains, but that holds another glyph's path. It gets the
// owner and mode that golem gives to any missing parent directory, unless another archive contains it.
func (t *turn) becomeParent(p *plannedPath) error {
	if len(t.otherHolders(p)) > 0 {
		return nil
	}
	uid, gid, err := t.w.OwnerAbove(p.abs)
	if err != nil {
		return err
	}
	n := port.ParentNode(t.w.Host, host.Node{UID: uid, GID: gid})
	p.to.Mode, p.to.UID, p.to.GID = n.Mode, n.UID, n.GID
	p.to.Xattrs, p.to.Flags, p.to.Mtime = nil, host.Any, 0
	t.SetLedger(t.w, p.abs, &port.LedgerBody{Made: true, Node: n})
	return nil
}

// checkRoom refuses an archive that the file system has no room for.
func (t *turn) checkRoom(size int64) error {
	for dir := t.Resource; ; dir = path.Dir(dir) {
		fd, err := t.w.Dirs.Fd(dir)
		if err == nil {
			return place.CheckRoom(t.w, fd, &replace.Replacement{Path: t.Resource, To: host.Node{Type: host.File, Size: size}})
		}
		if dir == "/" {
			return fmt.Errorf("open %s: %w", dir, err)
		}
	}
}

// record returns the journal's entry for the directory after this change; nil if no archive is left.
func (t *turn) record() *state.Record {
	var layers []state.Layer
	set := map[scrolls.Key]*scrolls.Glyph{}
	for _, g := range t.Set {
		set[g.Key] = g
	}
	for _, l := range t.layers() {
		switch {
		case t.Drop[l.Key] != nil:
		case set[l.Key] != nil:
			layers = append(layers, t.newLayer(set[l.Key], l.Changed))
			delete(set, l.Key)
		default:
			layers = append(layers, t.withoutTaken(l))
		}
	}
	for _, g := range t.Set {
		if set[g.Key] != nil {
			layers = append(layers, t.newLayer(g, false))
		}
	}
	if len(layers) == 0 {
		return nil
	}
	return t.NewRecord(host.Node{Type: host.Dir}, struct{}{}, layers...)
}

// newLayer returns the journal's entry for one archive: its unpacked paths, and the files that they replaced.
func (t *turn) newLayer(g *scrolls.Glyph, changed bool) state.Layer {
	held := port.HeldArchive{Blob: fetch.Checksum(g.Attrs), Entries: make([]port.HeldEntry, 0, len(t.wants[g.Key]))}
	for _, e := range t.wants[g.Key] {
		h := port.HeldEntry{ArchiveEntry: e}
		p := t.paths[string(e.Path)]
		changed = changed || p.changes()
		if e.Type != host.Dir {
			h.Wrote = p.wrote
			changed = changed || p.wrote
			if p.found.Type != host.Absent {
				n := host.Stored(p.found)
				h.Found = &n
			}
		}
		held.Entries = append(held.Entries, h)
	}
	l := t.NewLayer(g, changed)
	l.Inverse = host.Encode(held)
	return l
}

// withoutTaken returns another archive's journal entry, minus the files that the archives being planned will now manage.
func (t *turn) withoutTaken(l state.Layer) state.Layer {
	if taken := t.taken[l.Key]; taken != nil {
		held := *t.held[l.Key]
		held.Entries = slices.DeleteFunc(slices.Clone(held.Entries), func(e port.HeldEntry) bool { return taken[e.Path] })
		l.Inverse = host.Encode(held)
	}
	return l
}

// A stepState holds the affected paths before or after one change of an archive. The journal stores it as JSON.
type stepState struct {
	Paths []stepNode `json:"paths,omitempty"`
	// Made are the directories that the step made, outermost first.
	Made []host.Bytes `json:"made,omitempty"`
}

// A stepNode is one path in a stepState.
type stepNode struct {
	Path host.Bytes `json:"path"`
	Node host.Node  `json:"node"`
	Temp string     `json:"temp,omitempty"` // the name of the temporary file beside the path
}

// encode stores each changed path's state before and after in the journal entry, for the undo.
func (t *turn) encode() {
	var before, after stepState
	seen := map[string]bool{}
	for i, s := range t.replacements {
		if seen[s.Path] {
			continue // a path that changes type appears twice, as a removal and a creation; store it once
		}
		seen[s.Path] = true
		from, to := s.From, s.To
		if i < t.clearing {
			to = t.paths[below(t.Resource, s.Path)].to
		}
		if p := t.paths[below(t.Resource, s.Path)]; !t.hasArchiveBytes(p, from) {
			from = host.Stored(from)
		}
		before.Paths = append(before.Paths, stepNode{Path: host.Bytes(s.Path), Node: from})
		after.Paths = append(after.Paths, stepNode{Path: host.Bytes(s.Path), Node: host.Fingerprint(to), Temp: s.Temp})
	}
	for _, dir := range t.made {
		after.Made = append(after.Made, host.Bytes(dir))
	}
	t.Step.Inverse, t.Step.Expect = host.Encode(before), host.Encode(after)
}

// hasArchiveBytes reports whether a file still has its content from the applied archive. The journal has that archive, so
// the file needs no copy of its own.
func (t *turn) hasArchiveBytes(p *plannedPath, n host.Node) bool {
	if n.Type != host.File || n.Size <= 0 {
		return false
	}
	matchesEntry := p.old != nil && p.old.Type == host.File && p.old.Hash == n.Hash
	return matchesEntry && t.held[p.oldGlyph.Key].Blob != ""
}

// PathsBefore returns the earlier state of each path that a step has changed.
func PathsBefore(s *state.Step) (map[string]host.Node, error) {
	before, _, err := readStep(s)
	paths := map[string]host.Node{}
	for _, p := range before.Paths {
		paths[string(p.Path)] = p.Node
	}
	return paths, err
}

// readStep decodes the states before and after a step.
func readStep(s *state.Step) (before, after stepState, err error) {
	err = errors.Join(json.Unmarshal(s.Inverse, &before), json.Unmarshal(s.Expect, &after))
	if err == nil && len(before.Paths) != len(after.Paths) {
		err = errors.New("its two sides differ")
	}
	if err != nil {
		err = fmt.Errorf("read the step on %s: %w", host.Quoted(s.Resource), err)
	}
	return before, after, err
}
