package state

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"golem/scrolls"
)

// A store implements the read-only methods that Journal and Reader share.
type store struct {
	path           string
	unresolvedPath string // the path before a link was followed; the logs lie beside it
	isLocked       bool   // this process holds the journal's lock
	opts           Options
	lastRunID      int64 // the newest run according to the lock file; 0 if unknown
	// withConn calls fn with the database connection, or with nil if no journal exists.
	withConn func(fn func(*conn) error) error
	// openPendingBlob opens a blob that is not committed yet. It is nil in a Reader.
	openPendingBlob func(hash string) (io.ReadCloser, int64, bool, error)
	// expected holds the glyphs that were passed to Expect.
	expected   map[scrolls.Key]*scrolls.Glyph
	glyphCache *glyphCache
}

// Expect supplies the current scroll's glyphs. To save time and memory, stored glyphs that equal them are not decoded.
func (s *store) Expect(glyphs []*scrolls.Glyph) {
	s.expected = make(map[scrolls.Key]*scrolls.Glyph, len(glyphs))
	for _, g := range glyphs {
		s.expected[g.Key] = g
	}
}

// read returns fn's result, or the zero value if no journal exists. A Reader retries fn after a concurrent change.
func read[T any](s *store, fn func(*conn) (T, error)) (value T, err error) {
	err = s.withConn(func(c *conn) (err error) {
		value = *new(T)
		if c != nil {
			value, err = fn(c)
		}
		return err
	})
	return value, err
}

// OpenBlob opens a blob and returns its size. It checks the hash of small blobs, and only the size of large ones.
func (s *store) OpenBlob(hash string) (io.ReadCloser, int64, error) {
	if !validHash(hash) {
		return nil, 0, &BlobError{hash, "it is not a hash"}
	}
	if s.openPendingBlob != nil {
		if r, size, ok, err := s.openPendingBlob(hash); ok {
			return r, size, err
		}
	}
	var size int64
	var body []byte
	var found, inline bool
	err := s.withConn(func(c *conn) (err error) {
		found = false
		if c != nil {
			found, err = c.queryRow([]any{&size, &inline, &body}, "SELECT size, body IS NOT NULL, body FROM blobs WHERE hash = ?", hash)
		}
		return err
	})
	switch {
	case err != nil:
		return nil, 0, err
	case !found:
		return nil, 0, &BlobError{hash, "it is not in the journal"}
	case !inline:
		f, err := openBlobFile(s.path+".blobs", hash, size)
		if err != nil {
			return nil, 0, translateError(s.path, err)
		}
		return f, size, nil
	}
	if err := checkBlob(hash, size, body); err != nil {
		return nil, 0, err
	}
	return io.NopCloser(bytes.NewReader(body)), size, nil
}

func checkBlob(hash string, size int64, body []byte) error {
	if int64(len(body)) != size || hashOf(body) != hash {
		return &BlobError{hash, "its bytes are not those that were put"}
	}
	return nil
}

func openBlobFile(dir, hash string, size int64) (*os.File, error) {
	f, err := os.OpenFile(blobFile(dir, hash), os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ELOOP) {
		return nil, &BlobError{hash, fmt.Sprintf("its file in %s is missing", dir)}
	}
	if err != nil {
		return nil, fmt.Errorf("read blob: %w", err)
	}
	st, err := f.Stat()
	if err == nil && (!st.Mode().IsRegular() || st.Size() != size) {
		err = &BlobError{hash, fmt.Sprintf("its file in %s has %d bytes, not %d", dir, st.Size(), size)}
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// ReadBlob returns a blob's content, after verifying its hash.
func (s *store) ReadBlob(hash string) ([]byte, error) {
	r, size, err := s.OpenBlob(hash)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	data, err := io.ReadAll(r)
	if err != nil {
		return nil, translateError(s.path, fmt.Errorf("read blob: %w", err))
	}
	return data, checkBlob(hash, size, data)
}
