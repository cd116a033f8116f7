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
	"slices"
	"strings"
	"sync"

	"golem/internal/phrases"
	"golem/scrolls"
)

// A RemoteSource gives the scroll loader access to a remote host's facts, files and data.
type RemoteSource struct {
	ScrollPath string // the one of Host.Scrolls to load, or ""
	Leaver     string // the name of the scroll to undo in place of that, or ""
	Facts      map[string]any
	PolicyPath string // the path of the host's golem.hcl
	Disk       func(scrolls.DiskQuery) (scrolls.DiskAnswer, error)
	ReadData   func(*scrolls.Glyph) (map[string]string, error)
	// DefaultName is passed to scrolls.Options.DefaultName.
	DefaultName func(source string) string
	// RecordSourceFile is set only for plan --out. Call it with the absolute path of each local file the scroll reads.
	RecordSourceFile func(path string)
}

// A packedScroll is an encoded scroll that is ready to be sent, with the list of its files.
type packedScroll struct {
	data         []byte
	isCompressed bool
	files        []scrolls.PackedFile
}

// A localError is caused by local files or flags, not by a host.
type localError struct{ error }

func (e localError) Unwrap() error { return e.error }

// withRemote passes the host's RemoteSource to the callback. If the connection fails, that error replaces the
// callback's result, because a try() or a default in the scroll could have treated it as a missing file.
func (f *Fleet) withRemote(ctx context.Context, t *target, do func(RemoteSource) error) error {
	first, err := f.query(ctx, t, request{Facts: true})
	if err != nil {
		return err
	}
	// A scroll may use the hostname in a local path, so reject names that allow path traversal.
	if name, _ := first.Facts["hostname"].(string); name == "" || strings.Contains(name, "/") || name == ".." {
		return fmt.Errorf("it calls itself %.80q, which is no hostname", name)
	}
	var mu sync.Mutex // guards "broken": an interrupted load may still call ask() after do() returns
	var broken error
	ask := func(r request) (*response, error) {
		mu.Lock()
		defer mu.Unlock()
		var a *response
		if broken == nil {
			a, broken = f.query(ctx, t, r)
		}
		if broken != nil {
			return &response{}, broken
		}
		return a, a.err()
	}
	leaver := ""
	if t.isLeaving {
		leaver = t.scrollName
	}
	err = do(RemoteSource{
		ScrollPath: t.scrollPath, Leaver: leaver, Facts: first.Facts, PolicyPath: string(first.Policy),
		Disk: func(q scrolls.DiskQuery) (scrolls.DiskAnswer, error) {
			if q.Op == scrolls.DiskPolicy {
				return first.Disk, first.err()
			}
			a, err := ask(request{Disk: &q})
			return a.Disk, err
		},
		DefaultName: func(source string) string {
			return NameInOtherClone(ctx, source, func() AppliedClones {
				a, _ := ask(request{QueryClones: true}) // withRemote reports a broken connection, and the run reports a damaged journal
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
		err = localError{err}
	}
	err, broken = cmp.Or(broken, err), context.Canceled
	return err
}

func (a *response) err() error {
	if a.Error == "" {
		return nil
	}
	return errors.New(a.Error)
}

// loadScroll returns the host's scroll; nil if the command needs none.
func (f *Fleet) loadScroll(ctx context.Context, t *target) (scroll *scrolls.Scroll, err error) {
	if f.LoadScroll == nil {
		return nil, nil
	}
	err = f.withRemote(ctx, t, func(r RemoteSource) (err error) {
		f.progress.setActivity(t.Host, "loading the scroll")
		if t.planDownload != nil {
			r.RecordSourceFile = t.planDownload.addSourceFile
		}
		scroll, err = f.LoadScroll(ctx, t.Host, r)
		return err
	})
	return scroll, err
}

// packScroll loads the host's scroll, and stores it in t.scroll, encoded for sending.
func (f *Fleet) packScroll(ctx context.Context, t *target) error {
	scroll, err := f.loadScroll(ctx, t)
	if scroll == nil || err != nil {
		return err
	}
	if slices.Contains(t.siblings(), scroll.Name) { // the name depends on the host
		return localError{SameNameError(t.Name, scroll.Name, t.scrollPath)}
	}
	if len(t.earlier) > 0 {
		t.declaredMigrations = migrationsOf(scroll)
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
	t.policy = new(scrolls.PolicyAt(scroll.Policies, ""))
	if t.clone, err = f.cloneFor(ctx, t, scroll.Name, scroll.Dir); err != nil {
		return err
	}
	t.clone, t.scrollName = t.clone.MarkDirty(ctx, scroll), scroll.Name
	scroll.Source = PlaceOf(scroll.Source)
	scroll.Dir, t.command.Args = scroll.Source, []string{scroll.Source}
	packed, files, err := scroll.Pack()
	t.scroll = &packedScroll{data: packed, files: files}
	if t.planDownload != nil {
		t.planDownload.addSourceDirectories(files)
	}
	return err
}

// SameNameError reports that a host has two scrolls with one name.
func SameNameError(host, name string, paths ...string) error {
	return phrases.WithHint(fmt.Sprintf("list the scrolls of %s: two have the name %q: %s", host, name, strings.Join(paths, ", ")),
		`each scroll of a host needs its own: write another name = "…" in one of them`)
}

// recordLoadError records on the host, for golem status, that the scroll of an unattended apply failed to load.
func (f *Fleet) recordLoadError(ctx context.Context, t *target) {
	if f.Command.Unattended && !f.Command.IsUndo && errors.As(t.err, new(*scrolls.Diagnostics)) {
		o := JobOptions{StopAfterPlan: true, LoadError: f.Screen.Secrets.RedactMessage(t.err.Error())}
		c := t.command
		if t.hasSeveralScrolls() {
			c.Name = t.scrollName // so that golem status blames this scroll
		}
		if _, err := f.runRemote(ctx, t, c, o, "recording the failure"); err != nil {
			t.postRunErrors = append(t.postRunErrors, fmt.Errorf("record the failure for golem status: %w", err))
		}
	}
}

// compress gzips the scroll to save memory, since every host's scroll is kept until its plan is approved.
func (p *packedScroll) compress() (err error) {
	p.data, err = compress(bytes.NewReader(p.data), gzip.BestSpeed)
	p.isCompressed = true
	return err
}

func (p *packedScroll) bytes() ([]byte, error) {
	if !p.isCompressed {
		return p.data, nil
	}
	r, err := gzip.NewReader(bytes.NewReader(p.data))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

// sendFiles sends the scroll's files that the host needs, and returns the packed scroll.
func (f *Fleet) sendFiles(ctx context.Context, t *target) ([]byte, error) {
	files, err := f.neededFiles(ctx, t)
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		f.progress.setActivity(t.Host, "sending "+file.Path)
		if err := t.conn.sendFile(ctx, file); err != nil {
			return nil, err
		}
	}
	return t.scroll.bytes()
}

// neededFiles returns the scroll's files that the host's journal lacks, or all of them for plan --out.
func (f *Fleet) neededFiles(ctx context.Context, t *target) ([]scrolls.PackedFile, error) {
	files := t.scroll.files
	if len(files) == 0 || t.planDownload != nil {
		return files, nil
	}
	hashes := convertEach(files, func(file scrolls.PackedFile) string { return file.SHA256 })
	a, err := f.query(ctx, t, request{QueryMissingFiles: hashes})
	if err != nil {
		return nil, err
	}
	slices.Sort(a.Lacks)
	return slices.DeleteFunc(slices.Clone(files), func(file scrolls.PackedFile) bool { // filter our own list, so the host cannot request arbitrary files
		_, lacks := slices.BinarySearch(a.Lacks, file.SHA256)
		return !lacks
	}), nil
}

func (c *conn) sendFile(ctx context.Context, file scrolls.PackedFile) error {
	src, err := scrolls.OpenContent(file.Path)
	if err != nil {
		return localError{fmt.Errorf("send the scroll's files: %w", err)}
	}
	defer src.Close()
	hash := sha256.New()
	if err := c.sendBytes(ctx, file.SHA256, io.TeeReader(src, hash)); err != nil {
		return err
	}
	if hex.EncodeToString(hash.Sum(nil)) != file.SHA256 {
		return localError{fmt.Errorf("send %s: it has changed since the scroll was loaded", file.Path)}
	}
	return nil
}

// sendBytes uploads src as a file with the given name. The host keeps the file until the connection ends.
func (c *conn) sendBytes(ctx context.Context, name string, src io.Reader) (err error) {
	chunk := make([]byte, chunkSize)
	sent := c.send(frameFileStart, []byte(name))
	for err == nil && sent == nil && ctx.Err() == nil {
		var n int
		if n, err = src.Read(chunk); n > 0 {
			sent = c.send(frameFileData, chunk[:n])
		}
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case sent != nil:
		return c.closeAfterFailure()
	case !errors.Is(err, io.EOF):
		return localError{fmt.Errorf("send a file: %w", err)}
	}
	return nil
}
