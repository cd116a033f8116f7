package archive

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
)

// tarBlock is the size of a tar's header, and the unit of its contents.
const tarBlock = 512

// beginsTar reports whether the first bytes of a stream are a tar's header.
func beginsTar(head []byte) bool {
	_, err := tar.NewReader(bytes.NewReader(head)).Next()
	hasMoreHeaders := len(head) == tarBlock && errors.Is(err, io.ErrUnexpectedEOF) // as for a long name
	return err == nil || hasMoreHeaders
}

// A fileWalker is the walker for a compressed file that is no tar. Its one entry has no name; see unpackedName.
type fileWalker struct {
	io.Reader
	entry  rawEntry
	end    func()
	isDone bool
}

// newFileWalker takes the file's first bytes. No compressor stores a mode, so those decide whether the file is a program.
func newFileWalker(content io.Reader, head []byte, mtime int64, end func()) *fileWalker {
	entry := rawEntry{typ: host.File, mode: host.DefaultFileMode, mtime: mtime}
	if bytes.HasPrefix(head, []byte("\x7fELF")) || bytes.HasPrefix(head, []byte("#!")) {
		entry.mode |= 0o111
	}
	return &fileWalker{Reader: content, entry: entry, end: end}
}

func (f *fileWalker) Next() (rawEntry, error) {
	if f.isDone {
		return rawEntry{}, io.EOF
	}
	f.isDone = true
	return f.entry, nil
}

func (f *fileWalker) Close() error {
	f.end()
	return nil
}

// unpackedName returns the name of a single compressed file: that of its source, without the compressor's ending.
func unpackedName(source string) (string, error) {
	ending := path.Ext(source)
	name := strings.TrimSuffix(source, ending)
	hasEnding := slices.Contains([]string{".gz", ".bz2", ".xz", ".zst"}, strings.ToLower(ending))
	switch {
	case !hasEnding || name == "":
		return "", errors.New("it is compressed, but no tar; golem unpacks a single file only if its name ends in .gz, .bz2, .xz or .zst")
	case strings.EqualFold(path.Ext(name), ".tar"):
		return "", errors.New("it is named like a tar, but holds none")
	}
	return name, nil
}

// nameSingleFile completes the entry of a single compressed file. The file is no more readable than a private source.
func (args arguments) nameSingleFile(e *rawEntry) (err error) {
	if args.isPrivate {
		e.mode &= 0o700
	}
	e.name, err = unpackedName(args.fileName())
	return err
}
