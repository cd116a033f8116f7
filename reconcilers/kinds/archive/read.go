package archive

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
)

// An Archive gives access to the bytes of a tar or zip file.
type Archive struct {
	io.ReaderAt
	Size int64
	From string // the path or URL, for messages
}

// A rawEntry is an archive entry that is not validated yet.
type rawEntry struct {
	name string
	// typ is Special for an entry that golem does not unpack. The next field then describes it, like "a device".
	typ  host.Type
	what string
	// hard is true for a hard link to target.
	hard   bool
	target string // of a symlink or hard link
	// mode includes the setuid, setgid and sticky bits. It is 0 if the archive stores no mode.
	mode int
	size int64
	// mtime is in nanoseconds; 0 for none.
	mtime int64
}

// A walker iterates over an archive's entries. Read reads the content of the current entry.
type walker interface {
	// Next returns io.EOF after the last entry.
	Next() (rawEntry, error)
	io.Reader
	io.Closer
}

// A boundError means that an archive's unpacked size exceeds its limit.
type boundError struct{ most int64 }

func (e *boundError) Error() string {
	return fmt.Sprintf("it unpacks to more than %s, which its own size does not account for", phrases.BytesText(e.most))
}

// A bounded is a reader that fails after a maximum number of bytes, or when its context is done.
type bounded struct {
	ctx        context.Context
	r          io.Reader
	left, most int64
}

func (b *bounded) Read(p []byte) (int, error) {
	if err := b.ctx.Err(); err != nil {
		return 0, err
	}
	if b.left <= 0 {
		return 0, &boundError{b.most}
	}
	n, err := b.r.Read(p[:min(int64(len(p)), b.left)])
	b.left -= int64(n)
	return n, err
}

// maxWindow limits the memory for a decompressor's window.
const maxWindow = 256 << 20

var errNoArchive = errors.New("it is no archive that golem knows: tar, zip, or compressed with gzip, bzip2, xz or zstd")

// bzip2Start matches the start of a bzip2 stream: its block size, and the mark of a block or of the end.
var bzip2Start = pattern.Of(`^BZh[1-9](1AY&SY|\x17rE8P)`)

// Open detects the archive's format, and returns an iterator over its entries. Reading fails beyond the given unpacked size.
func (p Archive) Open(ctx context.Context, most int64) (walker, error) {
	head := make([]byte, tarBlock)
	n, err := p.ReadAt(head, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("read %s: %w", p.From, replace.WithoutPath(err))
	}
	head = head[:n]
	if bytes.HasPrefix(head, []byte("PK\x03\x04")) || bytes.HasPrefix(head, []byte("PK\x05\x06")) {
		return p.openZip(ctx, most)
	}
	var src io.Reader = bufio.NewReaderSize(io.NewSectionReader(p, 0, p.Size), 1<<18)
	end, bare, mtime := func() {}, false, int64(0)
	switch {
	case bytes.HasPrefix(head, []byte{0x1f, 0x8b}):
		var z *gzip.Reader
		if z, err = gzip.NewReader(src); err == nil {
			src, mtime = z, stampOf(z.ModTime)
		}
	case bzip2Start().Match(head):
		src, err = bzip2.NewReader(src), nil
	case bytes.HasPrefix(head, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		var z *zstd.Decoder
		if z, err = zstd.NewReader(src, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow), zstd.WithDecoderMaxMemory(2*maxWindow)); err == nil {
			src, end = z, z.Close
		}
	case bytes.HasPrefix(head, []byte("\xfd7zXZ\x00")):
		if err = checkWindow(head); err == nil {
			src, err = xz.NewReader(src)
		}
	case len(head) < tarBlock:
		return nil, errNoArchive
	default:
		bare = true
	}
	if err != nil {
		return nil, fmt.Errorf("unpack it: %w", err)
	}
	if bare {
		return newTarWalker(&bounded{ctx, src, most, most}, end, true), nil
	}
	return openCompressed(&bounded{ctx, src, most, most}, mtime, end)
}

// openCompressed returns the walker for the output of a decompressor: a tar, or else a single file.
func openCompressed(in *bounded, mtime int64, end func()) (walker, error) {
	buffered := bufio.NewReader(in.r)
	in.r = buffered
	head, err := buffered.Peek(tarBlock)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		end()
		return nil, fmt.Errorf("unpack it: %w", endsTooEarly(err))
	case beginsTar(head):
		return newTarWalker(in, end, false), nil
	}
	return newFileWalker(in, head, mtime, end), nil
}

// endsTooEarly rewords the error for a truncated archive, and returns any other error as it is.
func endsTooEarly(err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("it ends too early")
	}
	return err
}

// checkWindow refuses an xz stream whose first block needs a dictionary larger than maxWindow. Later blocks are not
// checked; a large dictionary there costs memory only as the decoder fills it.
func checkWindow(head []byte) error {
	const header = 12 // the stream header's size; a block header follows: size, flags, two optional sizes, filters
	if len(head) < header+3 {
		return io.ErrUnexpectedEOF
	}
	block := head[header:]
	at := 2
	for bit := byte(0x40); bit != 0; bit <<= 1 { // 0x40: packed size, 0x80: unpacked size
		if block[1]&bit == 0 {
			continue
		}
		for at < len(block) && block[at]&0x80 != 0 {
			at++
		}
		at++
	}
	if at+2 >= len(block) || block[at] != 0x21 || block[1]&3 != 0 {
		return nil // the decoder reports unknown filters itself
	}
	if bits := block[at+2]; bits > 32 { // the dictionary has 2^(bits/2+12) bytes, so a value of 32 means 256 MiB
		return fmt.Errorf("it asks for more than %s of memory", phrases.BytesText(maxWindow))
	}
	return nil
}

// GnuLabel is the type of an entry that only names the whole archive (tar --label).
const GnuLabel = 'V'

// A tarWalker is the walker for tar archives.
type tarWalker struct {
	r *tar.Reader
	// src limits the tar stream, and out limits the files' contents. Both are needed, because the holes of a sparse file
	// take no room in the stream.
	src *bounded
	out *bounded
	end func()
	// hasEntry is true once an entry was read.
	hasEntry bool

	// bare is true for an uncompressed tar, where no decompressor would detect truncation.
	bare bool
	// ends is the offset of the current entry's end, or -1 if unknown.
	ends int64
	// open is true if the tar ended without its end-of-archive marker.
	open bool
}

func newTarWalker(in *bounded, end func(), bare bool) *tarWalker {
	r := tar.NewReader(in)
	return &tarWalker{r: r, src: in, out: &bounded{in.ctx, r, in.most, in.most}, end: end, bare: bare}
}

// ErrUnmarked is the error for a tar that has no end-of-archive marker and no declared checksum.
var ErrUnmarked = errors.New("it lacks the mark at the end of a tar, so it may have been cut short; if it is whole, write its sha256")

func (t *tarWalker) Read(p []byte) (int, error) { return t.out.Read(p) }

func (t *tarWalker) Close() error {
	t.end()
	return nil
}

// Next implements walker.
func (t *tarWalker) Next() (rawEntry, error) {
	for {
		h, err := t.r.Next()
		if errors.Is(err, tar.ErrHeader) && !t.hasEntry {
			return rawEntry{}, errNoArchive
		}
		if errors.Is(err, io.EOF) {
			t.open = t.bare && t.ends >= 0 && t.src.most-t.src.left <= t.ends
			return rawEntry{}, t.drain()
		}
		if err != nil {
			return rawEntry{}, err
		}
		t.hasEntry, t.ends = true, endOf(h, t.src.most-t.src.left)
		if h.Typeflag != tar.TypeXGlobalHeader && h.Typeflag != GnuLabel {
			return tarEntry(h), nil
		}
	}
}

// endOf returns the offset at which a tar entry ends, given the offset of its content. It returns -1 for a sparse file.
func endOf(h *tar.Header, at int64) int64 {
	switch h.Typeflag {
	case tar.TypeLink, tar.TypeSymlink, tar.TypeChar, tar.TypeBlock, tar.TypeDir, tar.TypeFifo:
		return at // these types have no content, whatever their size field has
	case tar.TypeGNUSparse:
		return -1 // h.Size includes the holes
	}
	for name := range h.PAXRecords {
		if strings.HasPrefix(name, "GNU.sparse.") {
			return -1
		}
	}
	return at + (h.Size+tarBlock-1)/tarBlock*tarBlock
}

// drain reads the rest of the stream, so that the decompressor verifies its checksum. It returns io.EOF on success.
func (t *tarWalker) drain() error {
	_, err := io.Copy(io.Discard, t.src)
	if err == nil || errors.Is(err, gzip.ErrHeader) { // ignore garbage after a complete gzip stream
		return io.EOF
	}
	return err
}

// tarEntry converts a tar header to a rawEntry.
func tarEntry(h *tar.Header) rawEntry {
	e := rawEntry{name: h.Name, mode: int(h.Mode & 0o7777), size: h.Size, target: h.Linkname, mtime: stampOf(h.ModTime)}
	switch h.Typeflag {
	case tar.TypeReg, tar.TypeCont, tar.TypeGNUSparse:
		e.typ = host.File
	case tar.TypeDir:
		e.typ = host.Dir
	case tar.TypeSymlink:
		e.typ = host.Link
	case tar.TypeLink:
		e.typ, e.hard = host.File, true
	case tar.TypeChar, tar.TypeBlock:
		e.typ, e.what = host.Special, "a device"
	case tar.TypeFifo:
		e.typ, e.what = host.Special, "a pipe"
	default:
		e.typ, e.what = host.Special, fmt.Sprintf("of the unknown type %q", h.Typeflag)
	}
	return e
}

// stampOf returns t in Unix nanoseconds, or 0 if t is outside the range that file systems can store.
func stampOf(t time.Time) int64 {
	if s := t.Unix(); s <= 0 || s > 1<<33 {
		return 0
	}
	return t.UnixNano()
}
