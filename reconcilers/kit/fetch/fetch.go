// Package fetch downloads a glyph's archive, file or package from a URL, and verifies its SHA-256.
//
// A run downloads each source once, to a scratch file. The kind then stores it in the journal.
package fetch

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/room"
	"golem/scrolls"
)

// A cache has the downloads of a run.
type cache struct {
	mu sync.Mutex
	// downloads maps each SHA-256 to its scratch file.
	downloads map[string]string
	// failures maps each SHA-256 to the error of its last attempt.
	failures map[string]*DownloadError
}

func (c *cache) add(sum, file string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.downloads == nil {
		c.downloads = map[string]string{}
	}
	c.downloads[sum] = file
	delete(c.failures, sum)
}

func (c *cache) fail(sum string, err *DownloadError) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failures == nil {
		c.failures = map[string]*DownloadError{}
	}
	c.failures[sum] = err
}

func cacheOf(h *host.Host) *cache {
	return host.Remember(&h.Cache, "downloads", func() *cache {
		s := &cache{}
		h.AtClose = append(h.AtClose, s.clear)
		return s
	})
}

// clear deletes the scratch files of all downloads.
func (c *cache) clear() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	var err error
	for _, file := range c.downloads {
		err = errors.Join(err, os.RemoveAll(filepath.Dir(file)))
	}
	clear(c.downloads)
	return err
}

// maxDownload is the size limit for one download.
const maxDownload = 64 << 30

// Local returns the path of a local copy of a glyph's source: the file that the scroll names, or a file that this run has
// downloaded. It returns "" if there is neither.
func Local(w *port.World, g *scrolls.Glyph) string {
	if file := g.Files["source"]; file != "" {
		return file
	}
	cacheOf(w.Host).mu.Lock()
	defer cacheOf(w.Host).mu.Unlock()
	return cacheOf(w.Host).downloads[Checksum(g.Attrs)]
}

// Busy shows a long task of golem's own in the progress display, as if it were a command.
func Busy(h *host.Host, argv ...string) (ended func()) {
	if h.Watch == nil {
		return func() {}
	}
	return h.Watch(host.Command{Argv: argv})
}

// A DownloadError reports a failed download. The host is unchanged.
type DownloadError struct {
	From string
	Err  error
	// Final is true if a retry cannot help.
	Final bool
	// HasAnswer is true if the server has answered, with an error or with other bytes.
	HasAnswer bool

	hint string // "" selects the default hint
}

func (e *DownloadError) Error() string { return fmt.Sprintf("download %s: %v", e.From, e.Err) }

func (e *DownloadError) Unwrap() error { return e.Err }

// Retryable reports whether another attempt may succeed.
func (e *DownloadError) Retryable() bool { return !e.Final }

// Hint suggests a fix, by default a local copy of the file.
func (e *DownloadError) Hint() string {
	return cmp.Or(e.hint, "nothing was touched; the file can also lie beside the scroll")
}

// Download downloads a glyph's source to a scratch file, and verifies its checksum.
func Download(ctx context.Context, w *port.World, g *scrolls.Glyph) error {
	args := argumentsOf(g.Attrs)
	from, sum := Shown(g.Attrs), Checksum(g.Attrs)
	if !args.IsURL {
		return fmt.Errorf("read %s: neither its file nor the journal has it", from)
	}
	dir, err := w.Host.ScratchDir("download")
	if err != nil {
		return err
	}
	file := filepath.Join(dir, "file")
	if err := fetch(ctx, w, args.URL, file, sum); err != nil {
		if down, ok := errors.AsType[*DownloadError](err); ok {
			down.From = from
			if !isAtHand(w, g) {
				cacheOf(w.Host).fail(sum, down)
			}
		}
		return errors.Join(err, os.RemoveAll(dir))
	}
	if Local(w, g) != "" { // another URL has given the same bytes
		return os.RemoveAll(dir)
	}
	cacheOf(w.Host).add(sum, file)
	return nil
}

// isAtHand reports whether this run or the journal has the bytes of a glyph's source.
func isAtHand(w *port.World, g *scrolls.Glyph) bool {
	if Local(w, g) != "" {
		return true
	}
	kept, _, err := w.Blobs.OpenBlob(Checksum(g.Attrs))
	return err == nil && kept.Close() == nil
}

// File returns the path of a local file with a glyph's source. It tries the scroll's files, the journal, and then the URL.
func File(ctx context.Context, w *port.World, g *scrolls.Glyph) (string, error) {
	sum := Checksum(g.Attrs)
	if file := Local(w, g); file != "" {
		return file, nil
	}
	kept, _, err := w.Blobs.OpenBlob(sum)
	if err != nil {
		if failed := Failure(w, g); failed != nil {
			return "", failed
		}
		err = Download(ctx, w, g)
		return Local(w, g), err
	}
	defer kept.Close()
	dir, err := w.Host.ScratchDir("download")
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "file")
	cacheOf(w.Host).add(sum, file)
	return file, write(file, kept, sum)
}

// fetch downloads from a link into a file, and verifies it.
func fetch(ctx context.Context, w *port.World, link, file, sum string) error {
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	name := filepath.Base(link)
	if u, err := url.Parse(link); err == nil {
		name = filepath.Base(u.Path)
	}
	defer Busy(w.Host, "download", name)()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, link, nil)
	if err != nil {
		return &DownloadError{Err: withoutURL(err), Final: true}
	}
	req.Header.Set("Accept-Encoding", "identity") // the checksum covers the stored bytes, so they must not be decompressed
	answer, err := get(req)
	if err != nil {
		return &DownloadError{Err: withoutURL(err), Final: errors.Is(err, errNotHTTPS), HasAnswer: errors.Is(err, errNotHTTPS)}
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		isClientError := answer.StatusCode >= 400 && answer.StatusCode < 500
		gone := isClientError && answer.StatusCode != http.StatusTooManyRequests && answer.StatusCode != http.StatusRequestTimeout
		down := &DownloadError{Err: fmt.Errorf("the server answers %s", answer.Status), Final: gone, HasAnswer: true}
		if gone {
			down.hint = "check the URL, and the login if it needs one"
		}
		return down
	}
	if answer.ContentLength > 0 {
		defer Busy(w.Host, "download", name, phrases.BytesText(answer.ContentLength))()
	}
	if err := roomFor(filepath.Dir(file), answer.ContentLength); err != nil {
		return &DownloadError{Err: err, Final: true}
	}
	if free, known := freeIn(filepath.Dir(file)); known && answer.ContentLength < 0 {
		return write(file, &boundedReader{answer.Body, min(free/2, maxDownload)}, sum)
	}
	return write(file, answer.Body, sum)
}

// errEndless aborts a download whose server sent no Content-Length, so that it cannot fill the disk.
var errEndless = errors.New("the server names no length, and has sent more than half of the free space beside the journal")

// A boundedReader fails with errEndless after a number of bytes.
type boundedReader struct {
	from io.Reader
	left int64
}

func (r *boundedReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	if r.left -= int64(n); r.left < 0 {
		return 0, errEndless
	}
	return n, err
}

// errNotHTTPS rejects a redirect to an insecure URL.
var errNotHTTPS = errors.New("it redirects to what is not https")

// checkRedirect refuses a redirect from HTTPS to another scheme, because the new URL may have a token.
func checkRedirect(req *http.Request, via []*http.Request) error {
	req.Header.Del("Referer") // the first URL may have a token
	switch {
	case via[len(via)-1].URL.Scheme == "https" && req.URL.Scheme != "https":
		return errNotHTTPS
	case len(via) >= 10:
		return errors.New("it redirects too often")
	}
	return nil
}

// withoutURL removes the URL from an error of net/http. It may have a password in it.
func withoutURL(err error) error {
	if ue, ok := errors.AsType[*url.Error](err); ok {
		return ue.Err
	}
	return err
}

// roomFor refuses a download that its file system has no room for.
func roomFor(dir string, size int64) error {
	if size > maxDownload {
		return fmt.Errorf("it has %s, and golem downloads at most %d GiB", phrases.BytesText(size), maxDownload>>30)
	}
	if free, known := freeIn(dir); known && free < size {
		text := fmt.Sprintf("it has %s, and only %s are free in %s", phrases.BytesText(size), phrases.BytesText(free), dir)
		return &room.Error{Dir: dir, Size: size, Free: free, Text: text}
	}
	return nil
}

// freeIn returns the free bytes on a directory's file system, or false if statfs(2) fails.
func freeIn(dir string) (free int64, known bool) {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return 0, false
	}
	return int64(st.Bavail) * int64(st.Bsize), true
}

// write saves a download to a file. It fails if the content does not have the given SHA-256.
func write(file string, body io.Reader, sum string) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("make a file for a download: %w", err)
	}
	h := sha256.New()
	n, err := io.Copy(io.MultiWriter(f, h), io.LimitReader(body, maxDownload+1))
	if err := errors.Join(err, f.Close()); err != nil {
		return &DownloadError{Err: replace.WithoutPath(err), Final: errors.Is(err, unix.ENOSPC) || errors.Is(err, errEndless)}
	}
	if has := hex.EncodeToString(h.Sum(nil)); has != sum {
		const hint = "nothing of it was used; sha256 must be that of the very file behind the URL"
		mismatch := fmt.Errorf("what came (%s) has the sha256 %s, not %s", phrases.BytesText(n), has, sum)
		return &DownloadError{Err: mismatch, Final: true, HasAnswer: true, hint: hint}
	}
	return nil
}
