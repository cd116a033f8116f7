package archive

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/fetch"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Reconciler manages the files of archives. All archives with one destination are one resource. Directories that golem
// creates for them are tracked and cleaned up like the parent directories of any other path.
type Reconciler struct{}

// InForce reports whether an applied archive is still declared, and unchanged, after the run.
func InForce(w *port.World, l *state.Layer) bool {
	g := w.InForce(l.Key)
	return g != nil && Kind.CID(g) == Kind.CID(l.Glyph)
}

// entriesOf returns the entries of a glyph's archive.
func entriesOf(ctx context.Context, w *port.World, resource string, g *scrolls.Glyph) ([]port.ArchiveEntry, error) {
	list, err := listOf(ctx, w, resource, g)
	if err != nil {
		return nil, err
	}
	return list.Entries, nil
}

// listOf reads a glyph's archive. If this version is already unpacked, the list has only the entries, from the journal.
func listOf(ctx context.Context, w *port.World, resource string, g *scrolls.Glyph) (*List, error) {
	if r := w.Record(port.ArchiveSort, resource); r != nil {
		for _, l := range r.Layers {
			if l.Key != g.Key || Kind.CID(l.Glyph) != Kind.CID(g) {
				continue
			}
			held, err := port.ReadHeld(l)
			if err != nil {
				return nil, err
			}
			entries := make([]port.ArchiveEntry, len(held.Entries))
			for i, h := range held.Entries {
				entries[i] = h.ArchiveEntry
			}
			return &List{Entries: entries}, nil
		}
	}
	return listFor(ctx, w, g)
}

// Keeps lists the directories that an archive needs. If the archive cannot be read yet, it returns only the destination.
func (Reconciler) Keeps(w *port.World, resource string, g *scrolls.Glyph) []string {
	dirs := []string{resource}
	entries, err := entriesOf(context.Background(), w, resource, g)
	if err != nil {
		return dirs // this error is reported later, when the archive is planned
	}
	for _, e := range entries {
		if e.Type == host.Dir && e.Path != "" {
			dirs = append(dirs, path.Join(resource, string(e.Path)))
		}
	}
	return dirs
}

// Locate resolves each archive's destination, and reports files that two archives would unpack.
func (Reconciler) Locate(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, gone []port.Gone) (map[*scrolls.Glyph]port.Spot, []port.Mistake, error) {
	spots := map[*scrolls.Glyph]port.Spot{}
	var mistakes []port.Mistake
	for _, g := range glyphs {
		at, err := w.Resolve(argumentsOf(g.Attrs).path, true)
		if err == nil {
			err = w.CheckPlace(at)
		}
		if err == nil {
			err = checkOutsideSource(w, g, at.Real)
		}
		if err != nil {
			mistakes = append(mistakes, port.Mistake{Glyph: g, Problem: scrolls.Problem{Attr: "path", Summary: "Path cannot be used", Detail: port.Sentence(err)}})
			continue
		}
		spots[g] = port.Spot{Resource: at.Real, Via: at.Via}
	}
	recordLinks(ctx, w, glyphs, spots, gone)
	return spots, append(mistakes, overlaps(ctx, w, glyphs, spots, gone)...), ctx.Err()
}

// checkOutsideSource refuses to copy a directory into itself, because each apply would change the source again.
func checkOutsideSource(w *port.World, g *scrolls.Glyph, dest string) error {
	local := fetch.Local(w, g)
	if local == "" || !argumentsOf(g.Attrs).isDirectory {
		return nil
	}
	src, srcErr := filepath.EvalSymlinks(local)
	root, rootErr := filepath.EvalSymlinks(w.Host.Root)
	if err := errors.Join(srcErr, rootErr); err != nil {
		return fmt.Errorf("find %s: %w", fetch.Shown(g.Attrs), err)
	}
	if onDisk := filepath.Join(root, dest); onDisk == src || host.Beneath(onDisk, src) {
		return fmt.Errorf("%s is inside its own source, %s; choose a path outside of it", host.Quoted(dest), fetch.Shown(g.Attrs))
	}
	return nil
}

// TellFound describes the destination's state before golem. The text is fixed, because that state is saved file by file.
func (Reconciler) TellFound(json.RawMessage) string {
	return "each file by itself; golem keeps what it replaced"
}

// Capture stores the files that the step replaces or removes, and the archive itself. A repair or rollback then needs
// neither a network nor the local source.
func (Reconciler) Capture(_ context.Context, w *port.World, store port.Store, turns []*port.Turn) error {
	for _, t := range turns {
		k, ok := t.Work.(*turn)
		if !ok || t.Step == nil {
			continue
		}
		for _, s := range k.replacements {
			if k.hasArchiveBytes(k.paths[below(k.Resource, s.Path)], s.From) {
				s.Known = s.From.Hash
				continue
			}
			if err := w.StoreNode(store, s.Path, s.From); err != nil {
				return err
			}
		}
		for _, p := range k.order {
			if p.isNew && p.found.Type == host.File {
				if err := w.StoreNode(store, p.abs, p.found); err != nil {
					return err
				}
			}
		}
		for _, g := range k.Set {
			if err := storeArchive(w, store, g); err != nil {
				return err
			}
		}
	}
	return nil
}

// storeArchive puts a glyph's archive into the journal, unless it is there already.
func storeArchive(w *port.World, store port.Store, g *scrolls.Glyph) error {
	if file := fetch.Local(w, g); file != "" {
		return port.StoreLocal(store, file, fetch.Checksum(g.Attrs))
	}
	o, err := openFromJournal(w, g)
	if err != nil {
		return err
	}
	return o.Close()
}

// asSourceError wraps an error about an archive so that it points at the glyph's source argument.
func asSourceError(g *scrolls.Glyph, err error) error {
	switch {
	case errors.As(err, new(*port.AttrError)), errors.As(err, new(*fetch.DownloadError)):
		return err
	case errors.As(err, new(*HostileError)):
		return &port.AttrError{Glyph: g, Attr: "source", Summary: "Archive is refused", Err: err}
	}
	return &port.AttrError{Glyph: g, Attr: "source", Summary: "Archive cannot be unpacked", Err: err}
}

// inJournal reports whether p overlaps the files in which golem stores its journal: p is such a path, or above or below it.
func inJournal(w *port.World, p string) bool {
	return slices.ContainsFunc(w.Host.OwnFiles, func(own string) bool { return p == own || host.Beneath(p, own) || host.Beneath(own, p) })
}

// shownNames formats the first few names for a message, without reordering the caller's slice.
func shownNames(names []string) string { return port.SomeNames(slices.Clone(names)) }

// below returns a path relative to a directory.
func below(dir, p string) string { return strings.TrimPrefix(strings.TrimPrefix(p, dir), "/") }
