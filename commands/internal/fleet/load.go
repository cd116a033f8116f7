package fleet

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"golem/scrolls"
)

// A Remote is a host as a scroll sees it.
type Remote struct {
	Facts    map[string]any
	Policy   string // the path of its golem.hcl
	Disk     func(scrolls.DiskQuery) (scrolls.DiskAnswer, error)
	ReadData func(*scrolls.Glyph) (map[string]string, error)
	// DefaultName is for scrolls.Options.
	DefaultName func(source string) string
	// Note wants the absolute path of each file on this machine that the scroll is made of. It is nil unless the plan is saved.
	Note func(path string)
}

// A parcel is a scroll that waits to be sent.
type parcel struct {
	packed []byte
	shrunk bool
	files  []scrolls.PackedFile
}

// A loadError is one of this machine's files or flags. No host is to blame for it.
type loadError struct{ error }

func (e loadError) Unwrap() error { return e.error }

// visit calls do with a host to ask. If the connection fails meanwhile, that is the error, whatever do made of it: try
// and default would take a file that did not arrive for one that is absent.
func (f *Fleet) visit(ctx context.Context, p *part, do func(Remote) error) error {
	first, err := f.ask(ctx, p, request{Facts: true})
	if err != nil {
		return err
	}
	// A scroll may name a file after the hostname, and the host must not choose which.
	if name, _ := first.Facts["hostname"].(string); name == "" || strings.Contains(name, "/") || name == ".." {
		return fmt.Errorf("it calls itself %.80q, which is no hostname", name)
	}
	var mu sync.Mutex // a load that was interrupted may still ask
	var broken error
	ask := func(r request) (*answer, error) {
		mu.Lock()
		defer mu.Unlock()
		var a *answer
		if broken == nil {
			a, broken = f.ask(ctx, p, r)
		}
		if broken != nil {
			return &answer{}, broken
		}
		return a, a.err()
	}
	err = do(Remote{
		Facts: first.Facts, Policy: string(first.Policy),
		Disk: func(q scrolls.DiskQuery) (scrolls.DiskAnswer, error) {
			if q.Op == scrolls.DiskPolicy {
				return first.Disk, first.err()
			}
			a, err := ask(request{Disk: &q})
			return a.Disk, err
		},
		DefaultName: func(source string) string {
			return NameInOtherClone(ctx, source, func() AppliedClones {
				a, _ := ask(request{Clones: true}) // visit reports a broken connection, and the run a damaged journal
				return a.Clones
			})
		},
		ReadData: func(g *scrolls.Glyph) (map[string]string, error) {
			stored, err := g.MarshalStored()
			if err != nil {
				return nil, err
			}
			a, err := ask(request{Data: &dataQuery{Stored: stored, Label: g.Label}})
			return a.Values, err
		},
	})
	mu.Lock()
	defer mu.Unlock()
	if err != nil && first.err() == nil {
		err = loadError{err}
	}
	err, broken = cmp.Or(broken, err), context.Canceled
	return err
}

func (a *answer) err() error {
	if a.Error == "" {
		return nil
	}
	return errors.New(a.Error)
}

// load returns the host's scroll; nil if the command needs none.
func (f *Fleet) load(ctx context.Context, p *part) (scroll *scrolls.Scroll, err error) {
	if f.Load == nil {
		return nil, nil
	}
	err = f.visit(ctx, p, func(r Remote) (err error) {
		f.board.set(p.Host, "loading the scroll")
		if p.saving != nil {
			r.Note = p.saving.note
		}
		scroll, err = f.Load(ctx, p.Host, r)
		return err
	})
	return scroll, err
}

// pack loads the host's scroll, and keeps it for the orders to come.
func (f *Fleet) pack(ctx context.Context, p *part) error {
	scroll, err := f.load(ctx, p)
	if scroll == nil || err != nil {
		return err
	}
	for _, g := range scroll.Glyphs() {
		f.Screen.Secrets.Add(g)
	}
	f.mu.Lock()
	if f.sources.Files == nil {
		f.sources.Files = scroll.Files
	}
	maps.Copy(f.sources.Files, scroll.Files)
	f.mu.Unlock()
	if p.clone, err = f.cloneFor(ctx, p, scroll.Name, scroll.Dir); err != nil {
		return err
	}
	scroll.Source = machineName() + ":" + scroll.Source
	scroll.Dir, p.command.Args = scroll.Source, []string{scroll.Source}
	packed, files, err := scroll.Pack()
	p.scroll = &parcel{packed: packed, files: files}
	return err
}

// shrink compresses a scroll that has to wait: this machine keeps one for each host.
func (p *parcel) shrink() (err error) {
	p.packed, err = compress(bytes.NewReader(p.packed))
	p.shrunk = true
	return err
}

func (p *parcel) bytes() ([]byte, error) {
	if !p.shrunk {
		return p.packed, nil
	}
	r, err := gzip.NewReader(bytes.NewReader(p.packed))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

// sendFiles sends the scroll's files that the host needs, and returns the packed scroll.
func (f *Fleet) sendFiles(ctx context.Context, p *part) ([]byte, error) {
	files, err := f.neededFiles(ctx, p)
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		f.board.set(p.Host, "sending "+file.Path)
		if err := p.conn.sendFile(ctx, file); err != nil {
			return nil, err
		}
	}
	return p.scroll.bytes()
}

// neededFiles returns the scroll's files that the host's journal lacks. A saved plan holds all of them.
func (f *Fleet) neededFiles(ctx context.Context, p *part) ([]scrolls.PackedFile, error) {
	files := p.scroll.files
	if len(files) == 0 || p.saving != nil {
		return files, nil
	}
	hashes := make([]string, len(files))
	for i, file := range files {
		hashes[i] = file.SHA256
	}
	a, err := f.ask(ctx, p, request{Lacks: hashes})
	if err != nil {
		return nil, err
	}
	slices.Sort(a.Lacks)
	return slices.DeleteFunc(slices.Clone(files), func(file scrolls.PackedFile) bool { // whatever else the host names, it does not get
		_, lacks := slices.BinarySearch(a.Lacks, file.SHA256)
		return !lacks
	}), nil
}

func (c *conn) sendFile(ctx context.Context, file scrolls.PackedFile) error {
	src, err := os.Open(file.Path)
	if err != nil {
		return loadError{fmt.Errorf("send the scroll's files: %w", err)}
	}
	defer src.Close()
	hash := sha256.New()
	if err := c.sendBytes(ctx, file.SHA256, io.TeeReader(src, hash)); err != nil {
		return err
	}
	if hex.EncodeToString(hash.Sum(nil)) != file.SHA256 {
		return loadError{fmt.Errorf("send %s: it has changed since the scroll was loaded", file.Path)}
	}
	return nil
}

// sendBytes has the host store a file under a name, until the connection ends.
func (c *conn) sendBytes(ctx context.Context, name string, src io.Reader) (err error) {
	chunk := make([]byte, chunkSize)
	sent := c.send(frameFile, []byte(name))
	for err == nil && sent == nil && ctx.Err() == nil {
		var n int
		if n, err = src.Read(chunk); n > 0 {
			sent = c.send(frameBytes, chunk[:n])
		}
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case sent != nil:
		return c.lost()
	case !errors.Is(err, io.EOF):
		return loadError{fmt.Errorf("send a file: %w", err)}
	}
	return nil
}
