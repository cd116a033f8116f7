package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/fetch"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A cache holds the entry lists of a run's archives, so that each archive is listed once.
type cache struct {
	mu    sync.Mutex
	lists map[listID]*List
}

// A listID has the source's name, because a single compressed file is unpacked under that name.
type listID struct {
	content scrolls.ContentID
	name    string
}

func listIDOf(g *scrolls.Glyph) listID { return listID{Kind.CID(g), argumentsOf(g.Attrs).fileName()} }

func cacheOf(h *host.Host) *cache {
	return host.Remember(&h.Cache, "archives", func() *cache { return &cache{lists: map[listID]*List{}} })
}

// errNotDownloaded means that an archive is neither in a local file nor in the journal.
var errNotDownloaded = errors.New("it is not downloaded yet")

// An openArchive is an Archive that the caller must close.
type openArchive struct {
	Archive
	io.Closer
}

// openFor opens a glyph's archive from its local path or this run's download, or else from the journal.
func openFor(w *port.World, g *scrolls.Glyph) (*openArchive, error) {
	if file := fetch.Local(w, g); file != "" {
		return openFile(file, fetch.Shown(g.Attrs))
	}
	return openFromJournal(w, g)
}

// openFile opens an archive file, or a directory as its tar.
func openFile(file, from string) (*openArchive, error) {
	f, err := scrolls.OpenContent(file)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", from, replace.WithoutPath(err))
	}
	return &openArchive{Archive{f, f.Size(), from}, f}, nil
}

// openFromJournal opens the journal's copy of a glyph's archive.
func openFromJournal(w *port.World, g *scrolls.Glyph) (*openArchive, error) {
	from := fetch.Shown(g.Attrs)
	r, size, err := w.Blobs.OpenBlob(fetch.Checksum(g.Attrs))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w: %w", from, errNotDownloaded, err)
	}
	if at, ok := r.(io.ReaderAt); ok {
		return &openArchive{Archive{at, size, from}, r}, nil
	}
	data, err := io.ReadAll(r) // a small blob, stored inside the database
	if err := errors.Join(err, r.Close()); err != nil {
		return nil, fmt.Errorf("read %s: %w", from, err)
	}
	return &openArchive{Archive{bytes.NewReader(data), size, from}, io.NopCloser(nil)}, nil
}

// listFor returns the validated entries of a glyph's archive. An apply downloads the archive if needed; a plan gets
// errNotDownloaded instead.
func listFor(ctx context.Context, w *port.World, g *scrolls.Glyph) (*List, error) {
	cache, id := cacheOf(w.Host), listIDOf(g)
	list := cache.list(id)
	if list != nil {
		return list, nil
	}
	o, err := openFor(w, g)
	if errors.Is(err, errNotDownloaded) && w.Applying {
		if err = fetch.Download(ctx, w, g); err == nil {
			o, err = openFor(w, g)
		}
	}
	if err != nil {
		return nil, err
	}
	defer o.Close()
	defer fetch.Busy(w.Host, "read", argumentsOf(g.Attrs).fileName())()
	if err := o.verify(ctx, fetch.Checksum(g.Attrs)); err != nil {
		return nil, err
	}
	if list, err = o.List(ctx, g.Attrs, DefaultBounds); err != nil {
		return nil, err
	}
	cache.mu.Lock()
	defer cache.mu.Unlock()
	cache.lists[id] = list
	return list, nil
}

// list returns an archive's cached entries, or nil.
func (c *cache) list(id listID) *List {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lists[id]
}

// Refresh downloads and verifies the source URLs of all glyphs, not only archives, before an apply changes the host.
// A failed download is no error here. Later it fails only the section of the scroll that needs it.
func (Reconciler) Refresh(ctx context.Context, w *port.World, declared, _ []*scrolls.Glyph) error {
	for _, g := range declared {
		if _, remote := g.Attrs["source"].(string); !remote || fetch.Checksum(g.Attrs) == "" {
			continue
		}
		o, err := openFor(w, g)
		if err == nil {
			err = o.Close()
		} else if errors.Is(err, errNotDownloaded) {
			err = fetch.Download(ctx, w, g)
		}
		if err != nil && ctx.Err() != nil {
			return err
		}
	}
	return nil
}

// deferFailedDownload handles a download that failed during planning. If a change earlier in the run may fix the cause, the
// plan states that the archive's contents will be known only during the apply. Otherwise the plan gets a warning.
// The apply tries the download again.
func deferFailedDownload(w *port.World, t *port.Turn) error {
	for i := range t.Changes {
		at := slices.IndexFunc(t.Set, func(g *scrolls.Glyph) bool { return g.Key == t.Changes[i].Key && fetch.Failure(w, g) != nil })
		if at < 0 {
			continue
		}
		g, failed := t.Set[at], fetch.Failure(w, t.Set[at])
		if err := w.Defer(t, port.Unknown{Subject: "contents", From: failed.MendedBy(w, t.Leaf)}); err != nil {
			return err
		}
		if t.Deferred != nil {
			t.Changes[i].Reason = "from " + fetch.Shown(g.Attrs) + "; " + t.Deferred.Text()
		} else {
			t.Warnings = append(t.Warnings, port.Warning{Key: g.Key, Argument: "source", Message: fmt.Sprintf(
				"golem could not download it: %v. The run tries again, and the leaf fails without it.", failed.Err)})
		}
	}
	return nil
}

// verify returns an error unless the archive's SHA-256 is sum.
func (p Archive) verify(ctx context.Context, sum string) error {
	got, _, err := hashOf(&bounded{ctx, io.NewSectionReader(p, 0, p.Size), p.Size + 1, p.Size})
	if err != nil {
		return fmt.Errorf("read %s: %w", p.From, err)
	}
	if got != sum {
		return fmt.Errorf("read %s: its bytes changed since the scroll was read: %w", p.From, replace.ErrMoved)
	}
	return nil
}

// download is Refresh, which only fetches the archives to scratch files.
func download(ctx context.Context, w *port.World, declared []*scrolls.Glyph) error {
	return Reconciler{}.Refresh(ctx, w, declared, nil)
}
