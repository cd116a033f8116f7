package scrolls

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/bmatcuk/doublestar/v4"
)

// A scroll names files by relative and by absolute paths. If it is loaded for another host, the absolute ones are that
// host's. So each look at such a file is a value, which Options.HostDisk can pass to the host.

// A DiskQuery is one look at the files that a scroll names.
type DiskQuery struct {
	Op      DiskOp    `json:"op"`
	Path    ExactText `json:"path"`
	Pattern string    `json:"pattern,omitempty"`
}

// A DiskOp says what a DiskQuery asks.
type DiskOp string

// The ops, with the field of the DiskAnswer that each one fills.
const (
	diskRead   DiskOp = "read"   // Data
	diskExists DiskOp = "exists" // Found
	diskGlob   DiskOp = "glob"   // Files, with names only; Found if the path is a directory
	diskHash   DiskOp = "hash"   // Files, one without a name
	diskFolder DiskOp = "folder" // Files
	// DiskPolicy reads a host's golem.hcl: Data, and Found if there is one.
	DiskPolicy DiskOp = "policy"
)

// A DiskAnswer is the result of a DiskQuery.
type DiskAnswer struct {
	Found bool       `json:"found,omitempty"`
	Data  []byte     `json:"data,omitempty"`
	Files []DiskFile `json:"files,omitempty"`
}

// A DiskFile is a regular file below the path of a DiskQuery.
type DiskFile struct {
	Name   ExactText `json:"name"`
	SHA256 string    `json:"sha256,omitempty"`
	Size   int64     `json:"size,omitempty"`
	Exec   bool      `json:"exec,omitempty"` // its owner may execute it
}

const (
	// maxFunctionFile is the largest file that a function reads into a value.
	maxFunctionFile = 64 << 20
	// maxFolderFiles bounds what one attribute may take in: a wrong name ("/") must not read a whole disk.
	maxFolderFiles = 2000
)

// errOffline is the answer to a query for the host when there is no connection.
var errOffline = errors.New("only the host has it")

// onHost reports whether a file's name, as it is written, is that of another host's file.
func (l *loader) onHost(name string) bool {
	return (l.o.HostDisk != nil || l.o.Offline) && filepath.IsAbs(name)
}

// look answers a query about a file by its written name, on the machine that has the file.
func (l *loader) look(op DiskOp, name, pattern string) (DiskAnswer, error) {
	q := DiskQuery{Op: op, Path: ExactText(l.abs(name)), Pattern: pattern}
	switch {
	case !l.onHost(name):
		l.hashing.Store(op == diskHash || op == diskFolder)
		defer l.hashing.Store(false)
		return q.answer(l.note)
	case l.o.Offline:
		l.lookedOffline = true
		return DiskAnswer{}, errOffline
	}
	return l.o.HostDisk(q)
}

// hostFilePrefix marks a path in Glyph.Files as another host's. UnpackScroll removes it there.
const hostFilePrefix = "host:"

// located returns a file's path for Glyph.Files, by its written name.
func (l *loader) located(name string) string {
	if l.onHost(name) {
		return hostFilePrefix + name
	}
	return l.abs(name)
}

// Answer looks at the files of this machine.
func (q DiskQuery) Answer() (DiskAnswer, error) { return q.answer(func(string) {}) }

// answer calls note with each path that it reads or looks for.
func (q DiskQuery) answer(note func(string)) (a DiskAnswer, err error) {
	path := string(q.Path)
	note(path)
	switch q.Op {
	case diskRead:
		a.Data, err = readWhole(path)
	case diskExists:
		var st fs.FileInfo
		if st, err = os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			return a, nil
		}
		a.Found = err == nil && st.Mode().IsRegular()
	case diskGlob:
		if a.Found = isDir(path); a.Found && doublestar.ValidatePattern(q.Pattern) {
			a.Files, err = glob(notedFS{os.DirFS(path), path, note}, q.Pattern)
		}
	case diskHash:
		a.Files = make([]DiskFile, 1)
		a.Files[0].SHA256, a.Files[0].Size, err = hashFile(path)
	case diskFolder:
		a.Files, err = hashFolder(path, note)
	case DiskPolicy:
		note(filepath.Dir(path))
		if a.Data, err = readBytes("host policy", path); errors.Is(err, fs.ErrNotExist) && !leadsNowhere(path) {
			return a, nil
		}
		a.Found = true
	default:
		err = fmt.Errorf("look at %s: there is no query %q", path, q.Op)
	}
	return a, err
}

func readWhole(path string) ([]byte, error) {
	st, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, bare(err)
	case !st.Mode().IsRegular():
		return nil, errors.New("it is not a regular file")
	case st.Size() > maxFunctionFile:
		return nil, errors.New("it is larger than 64 MiB; a file's source argument takes any size")
	}
	data, err := os.ReadFile(path)
	return data, bare(err)
}

// glob lists the files that match a pattern, sorted.
func glob(dir fs.FS, pattern string) ([]DiskFile, error) {
	names, err := doublestar.Glob(dir, pattern, doublestar.WithFilesOnly(), doublestar.WithFailOnIOErrors())
	if at, ok := errors.AsType[*fs.PathError](err); ok && !utf8.ValidString(at.Path) {
		return nil, fmt.Errorf("the name %q is not UTF-8; rename it", at.Path)
	}
	slices.Sort(names)
	files := make([]DiskFile, len(names))
	for i, name := range names {
		files[i].Name = ExactText(name)
	}
	return files, bare(err)
}

// hashFile hashes a regular file of any size, in little memory.
func hashFile(path string) (sum string, size int64, err error) {
	st, err := os.Stat(path)
	if err != nil {
		return "", 0, bare(err)
	}
	if st.IsDir() {
		return "", 0, errors.New("it is a directory, not a file")
	}
	if !st.Mode().IsRegular() {
		return "", 0, errors.New("it is not a regular file")
	}
	f, err := os.Open(path)
	if err != nil {
		return "", 0, bare(err)
	}
	defer f.Close()
	hash := sha256.New()
	buf := make([]byte, min(max(st.Size()+1, 512), 64<<10)) // most files are small; an os.File would bring a large buffer of its own
	if size, err = io.CopyBuffer(hash, struct{ io.Reader }{f}, buf); err != nil {
		return "", 0, err
	}
	return hex.EncodeToString(hash.Sum(nil)), size, nil
}

// hashFolder hashes all files below a directory.
func hashFolder(root string, note func(string)) (files []DiskFile, err error) {
	err = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		note(path)
		if err != nil {
			return bare(err)
		}
		if entry.IsDir() {
			return nil
		}
		rel, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		if !entry.Type().IsRegular() {
			return fmt.Errorf("%s is not a regular file", strconv.Quote(rel))
		}
		if !utf8.ValidString(rel) { // the record of the files could not name it for its undo
			return fmt.Errorf("the name %s is not UTF-8; rename that file", strconv.Quote(rel))
		}
		if len(files) == maxFolderFiles {
			return fmt.Errorf("it holds more than %d files", maxFolderFiles)
		}
		st, err := entry.Info()
		if err != nil {
			return bare(err)
		}
		sum, size, err := hashFile(path)
		files = append(files, DiskFile{Name: ExactText(filepath.ToSlash(rel)), SHA256: sum, Size: size, Exec: st.Mode()&0o100 != 0})
		return err
	})
	return files, err
}
