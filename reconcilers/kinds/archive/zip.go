package archive

import (
	"archive/zip"
	"context"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

// A zipWalker is the walker for zip archives.
type zipWalker struct {
	files []*zip.File
	at    int
	r     io.ReadCloser
	in    *bounded
	// hasSlashes is true if any name has a slash.
	hasSlashes bool
}

func (p Archive) openZip(ctx context.Context, most int64) (walker, error) {
	z, err := zip.NewReader(p, p.Size)
	if err != nil {
		return nil, fmt.Errorf("unpack it: %w", err)
	}
	hasSlashes := slices.ContainsFunc(z.File, func(f *zip.File) bool { return strings.Contains(f.Name, "/") })
	return &zipWalker{files: z.File, at: -1, in: &bounded{ctx, nil, most, most}, hasSlashes: hasSlashes}, nil
}

// driveName matches a name that begins at a drive of Windows, like C:/Users.
var driveName = pattern.Of(`^[A-Za-z]:/`)

func (z *zipWalker) Close() error {
	if z.r == nil {
		return nil
	}
	r := z.r
	z.r = nil
	return r.Close()
}

func (z *zipWalker) Next() (rawEntry, error) {
	if err := z.Close(); err != nil {
		return rawEntry{}, err
	}
	if z.at++; z.at >= len(z.files) {
		return rawEntry{}, io.EOF
	}
	f := z.files[z.at]
	e := rawEntry{name: f.Name, size: int64(min(f.UncompressedSize64, 1<<62)), typ: host.File, mtime: stampOf(f.Modified)}
	const unix, darwin = 3, 19 // the creator's system (APPNOTE.TXT 4.4.2)
	made := f.CreatorVersion >> 8
	mode := f.Mode()
	isFromUnix := made == unix || made == darwin
	if isFromUnix {
		e.mode = bitsOf(mode)
	}
	if !isFromUnix && !utf8.ValidString(f.Name) { // APPNOTE.TXT, appendix D
		var err error
		if e.name, err = charmap.CodePage437.NewDecoder().String(f.Name); err != nil {
			return rawEntry{}, fmt.Errorf("decode the name %s: %w", host.Quoted(f.Name), err)
		}
	}
	if !isFromUnix || !z.hasSlashes { // otherwise a backslash may be a letter of the name
		e.name = strings.ReplaceAll(e.name, `\`, "/")
	}
	switch {
	case f.Flags&1 != 0:
		e.typ, e.what = host.Special, "encrypted"
	case strings.Contains(e.name, `\`):
		e.typ, e.what = host.Special, "named with backslashes, in a zip from Unix that has slashes too"
	case strings.Contains(f.Name, `\`) && driveName().MatchString(e.name):
		e.typ, e.what = host.Special, "named with a drive"
	case strings.HasSuffix(e.name, "/") || mode.IsDir():
		e.typ = host.Dir
	case !isFromUnix, mode.IsRegular():
	case mode&fs.ModeSymlink != 0:
		target, err := io.ReadAll(io.LimitReader(z, maxTarget+1))
		if err != nil {
			return rawEntry{}, fmt.Errorf("read the link %s: %w", host.Quoted(f.Name), err)
		}
		e.typ, e.target = host.Link, string(target)
	case mode&fs.ModeNamedPipe != 0:
		e.typ, e.what = host.Special, "a pipe"
	case mode&fs.ModeSocket != 0:
		e.typ, e.what = host.Special, "a socket"
	default:
		e.typ, e.what = host.Special, "a device"
	}
	return e, nil
}

// bitsOf converts a FileMode to Unix mode bits, including setuid, setgid and sticky.
func bitsOf(mode fs.FileMode) int {
	bits := int(mode.Perm())
	for of, bit := range map[fs.FileMode]int{fs.ModeSetuid: 0o4000, fs.ModeSetgid: 0o2000, fs.ModeSticky: 0o1000} {
		if mode&of != 0 {
			bits |= bit
		}
	}
	return bits
}

func (z *zipWalker) Read(p []byte) (int, error) {
	if z.r == nil {
		r, err := z.files[z.at].Open()
		if err != nil {
			return 0, err
		}
		z.r = r
		z.in.r = r
	}
	return z.in.Read(p)
}
