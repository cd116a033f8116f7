package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Enact implements port.Reconciler. It streams the files from the journal's copy of the archive in one pass, and syncs
// all files of one destination together.
func (Reconciler) Enact(ctx context.Context, w *port.World, store port.Store, turns []*port.Turn) (int, error) {
	for i, t := range turns {
		k, ok := t.Work.(*turn)
		if !ok || len(k.replacements) == 0 {
			continue
		}
		if err := k.apply(ctx, w, store, t.Step); err != nil {
			return i, err
		}
	}
	return -1, nil
}

// apply writes and removes the planned paths in one destination directory.
func (t *turn) apply(ctx context.Context, w *port.World, store port.Store, step *state.Step) error {
	defer w.Forget()
	feeds, err := t.openSources(ctx, w)
	defer func() {
		for _, f := range feeds {
			f.close()
		}
	}()
	if err != nil {
		return err
	}
	b := replace.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, step), len(t.replacements))
	defer b.Close()
	for _, part := range [][]*replace.Replacement{t.replacements[:t.clearing], t.replacements[t.clearing:]} {
		if len(part) == 0 {
			continue
		}
		if _, err := b.Run(ctx, part); err != nil {
			return err
		}
	}
	return nil
}

// openSources gives each file that must be written a reader for its archive entry, and sorts the replacements so that
// each archive is read sequentially.
func (t *turn) openSources(ctx context.Context, w *port.World) ([]*source, error) {
	feeds := map[scrolls.Key]*source{}
	var all []*source
	for _, s := range t.replacements {
		p := t.paths[below(t.Resource, s.Path)]
		wantsFile := p.want != nil && p.want.Type == host.File
		hasContent := s.To.Type == host.File && s.To.Size != 0
		keepsContent := s.From.Type == host.File && s.From.Hash == s.To.Hash
		if !wantsFile || !hasContent || keepsContent {
			continue
		}
		f := feeds[p.glyph.Key]
		if f == nil {
			var err error
			if f, err = newSource(ctx, w, p.glyph); err != nil {
				return all, err
			}
			f.rank = len(all)
			feeds[p.glyph.Key], all = f, append(all, f)
		}
		at, ok := f.at[p.want.Path]
		if !ok {
			return all, fmt.Errorf("write %s: it is not in %s", host.Quoted(s.Path), f.o.From)
		}
		f.uses[at]++
		s.To.Src, s.StreamOrder = func() (io.ReadCloser, error) { return f.open(at) }, f.rank<<32|at+1
	}
	inOrder(t.replacements[t.clearing:])
	return all, nil
}

// inOrder sorts file changes for execution. Directories come first, then paths that need no content from an archive, like
// symlinks. Unpacked files follow in the archive's order, so that it is read only once. Removals come last.
func inOrder(shifts []*replace.Replacement) {
	stage := func(s *replace.Replacement) int {
		switch {
		case s.To.Type == host.Dir:
			return 0
		case s.StreamOrder != 0:
			return 2
		case s.To.Type != host.Absent:
			return 1
		case s.From.Type == host.Dir:
			return 4
		}
		return 3
	}
	slices.SortStableFunc(shifts, func(a, b *replace.Replacement) int {
		return cmp.Or(cmp.Compare(stage(a), stage(b)), cmp.Compare(a.StreamOrder, b.StreamOrder))
	})
}

// A source streams the contents of an archive's entries. Reading an earlier entry restarts from the beginning. An entry
// that several files need, as with hard links, is copied to a temporary file.
type source struct {
	ctx context.Context
	w   *port.World
	o   *openArchive
	// The field at maps a path to its entry's index in the archive. The field uses counts the files that need each entry.
	at   map[host.Bytes]int
	uses map[int]int
	rank int
	walk walker
	// pos is the index of the current archive entry, or -1 before the first. isRead is true once that entry was opened.
	pos    int
	isRead bool
	// aside is a temporary file with a copy of an entry that is needed several times. asideAt is that entry's index.
	aside   string
	asideAt int
}

// newSource returns a source that reads the journal's copy of a glyph's archive.
func newSource(ctx context.Context, w *port.World, g *scrolls.Glyph) (*source, error) {
	own := *g
	own.Files = nil
	return openSource(ctx, w, &own, openFromJournal)
}

// openSource returns a reader for the entries of a glyph's archive. The callback opens the archive file.
func openSource(ctx context.Context, w *port.World, g *scrolls.Glyph, open func(*port.World, *scrolls.Glyph) (*openArchive, error)) (*source, error) {
	list, err := listFor(ctx, w, g)
	if err != nil {
		return nil, err
	}
	f := &source{ctx: ctx, w: w, at: map[host.Bytes]int{}, uses: map[int]int{}, pos: -1, asideAt: -1}
	for _, e := range list.Entries {
		f.at[e.Path] = e.At
	}
	f.o, err = open(w, g)
	return f, err
}

// open returns the content of the entry with the given index.
func (s *source) open(at int) (io.ReadCloser, error) {
	if s.asideAt == at {
		return os.Open(s.aside)
	}
	hasPassedEntry := s.pos > at || (s.pos == at && s.isRead)
	if s.walk == nil || hasPassedEntry {
		if err := s.begin(); err != nil {
			return nil, err
		}
	}
	for s.pos < at {
		if _, err := s.walk.Next(); err != nil {
			return nil, fmt.Errorf("read %s: %w", s.o.From, err)
		}
		s.pos++
	}
	s.isRead = true
	if s.uses[at] > 1 {
		return s.putAside(at)
	}
	return io.NopCloser(s.walk), nil
}

// begin rewinds to the start of the archive.
func (s *source) begin() error {
	if s.walk != nil {
		if err := s.walk.Close(); err != nil {
			return err
		}
	}
	var err error
	s.walk, err = s.o.Open(s.ctx, DefaultBounds.most(s.o.Size))
	s.pos, s.isRead = -1, false
	return err
}

// putAside copies the current entry to a temporary file, so that it can be read several times.
func (s *source) putAside(at int) (io.ReadCloser, error) {
	if s.aside == "" {
		dir, err := s.w.Host.ScratchDir("archive")
		if err != nil {
			return nil, err
		}
		s.aside = filepath.Join(dir, "entry")
	}
	s.asideAt = -1
	file, err := os.OpenFile(s.aside, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, fmt.Errorf("put a file of %s aside: %w", s.o.From, err)
	}
	_, err = io.Copy(file, s.walk)
	if err := errors.Join(err, file.Close()); err != nil {
		return nil, fmt.Errorf("put a file of %s aside: %w", s.o.From, err)
	}
	s.asideAt = at
	return os.Open(s.aside)
}

// close closes the archive and removes the temporary file. It ignores errors, because all content was verified by hash.
func (s *source) close() {
	if s.walk != nil {
		_ = s.walk.Close()
	}
	if s.o != nil {
		_ = s.o.Close()
	}
	if s.aside != "" {
		_ = os.RemoveAll(filepath.Dir(s.aside))
	}
}

// Undo implements port.Reconciler. It first removes the paths that s created, and then restores the paths that s
// changed or removed.
func (Reconciler) Undo(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	before, after, err := readStep(s)
	if err != nil || len(before.Paths)+len(after.Made) == 0 {
		return err
	}
	defer w.Forget()
	b := replace.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, s), len(before.Paths))
	defer b.Close()
	b.Around = w.Around
	var back []replace.Reversal
	for i := range before.Paths {
		back = append(back, replace.Reversal{
			Path: string(before.Paths[i].Path), Before: before.Paths[i].Node, After: after.Paths[i].Node, Temp: after.Paths[i].Temp,
		})
	}
	made := make([]string, len(after.Made))
	for i, dir := range after.Made {
		made[i] = string(dir)
	}
	feeds := &undoSources{ctx: ctx, w: w, s: s}
	defer feeds.close()
	return b.UndoAll(ctx, back, made, func(on []*replace.Replacement) error {
		for _, s := range on {
			if err := feeds.supply(s); err != nil {
				return err
			}
		}
		inOrder(on)
		return nil
	})
}

// undoSources reads the files that an undo restores from the archive versions that were unpacked before the undone change.
type undoSources struct {
	ctx context.Context
	w   *port.World
	s   *state.Step
	// held lists the archives that were applied before the step. sources has a reader for each, opened on first use.
	held    []*port.HeldArchive
	sources []*source
}

func (f *undoSources) close() {
	for _, feed := range f.sources {
		if feed != nil {
			feed.close()
		}
	}
}

// supply gives a file that is being restored a reader for its archive entry, unless the journal has the content itself.
func (f *undoSources) supply(s *replace.Replacement) error {
	hasBytes := s.To.Blob != "" || s.To.Size == 0 || s.Way() == replace.WayMeta
	if s.To.Type != host.File || hasBytes {
		return nil
	}
	if f.held == nil && f.s.Before != nil {
		for _, l := range f.s.Before.Layers {
			held, err := port.ReadHeld(l)
			if err != nil {
				return err
			}
			f.held = append(f.held, held)
		}
		f.sources = make([]*source, len(f.held))
	}
	for i, held := range f.held {
		rel := host.Bytes(below(f.s.Resource, s.Path))
		if !slices.ContainsFunc(held.Entries, func(e port.HeldEntry) bool { return e.Path == rel && e.Hash == s.To.Hash }) {
			continue
		}
		if f.sources[i] == nil {
			var err error
			if f.sources[i], err = newSource(f.ctx, f.w, f.s.Before.Layers[i].Glyph); err != nil {
				return err
			}
		}
		feed := f.sources[i]
		at, ok := feed.at[rel]
		if !ok {
			continue
		}
		feed.uses[at]++
		s.To.Src, s.StreamOrder = func() (io.ReadCloser, error) { return feed.open(at) }, i<<32|at+1
		return nil
	}
	return fmt.Errorf("restore %s: no archive has its content", host.Quoted(s.Path))
}

// Foresee lets the plan see the paths as they will be once the given journaled change is undone.
func (Reconciler) Foresee(ctx context.Context, w *port.World, s *state.Step) error {
	before, after, err := readStep(s)
	if err != nil {
		return err
	}
	for _, p := range before.Paths {
		w.SetPlanned(string(p.Path), p.Node)
	}
	for _, dir := range after.Made {
		if _, known := w.Planned(string(dir)); !known {
			w.SetPlanned(path.Clean(string(dir)), host.Nothing())
		}
	}
	return nil
}
