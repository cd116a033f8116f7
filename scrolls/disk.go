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

	"golem/scrolls/mask"

	"github.com/bmatcuk/doublestar/v4"
)

// When a scroll is loaded for a remote host, its absolute paths refer to that host's files. Each file access is
// therefore a DiskQuery, which Options.HostDisk can send to the host.

// A DiskQuery is a request to read, hash or list files that a scroll refers to.
type DiskQuery struct {
	Op      DiskOp    `json:"op"`
	Path    ExactText `json:"path"`
	Pattern string    `json:"pattern,omitempty"`
	// Journal is Options.Journal on the machine that answers.
	Journal string `json:"-"`
	// AsksMode asks for DiskAnswer.IsClosed. scrollDir is set if the scroll is on the machine that answers.
	AsksMode  bool `json:"asks_mode,omitempty"`
	scrollDir string
}

// A DiskOp is the operation of a DiskQuery.
type DiskOp string

// The ops, with the field of the DiskAnswer that each one fills.
const (
	diskRead   DiskOp = "read"   // fills Data
	diskExists DiskOp = "exists" // fills Found
	diskGlob   DiskOp = "glob"   // fills Files with names only, and Found if the path is a directory
	diskHash   DiskOp = "hash"   // fills Files with one entry that has no name
	diskFolder DiskOp = "folder" // fills Files
	// DiskContent hashes a file, or a directory's tar, into one entry of Files. It sets Found for a directory.
	DiskContent DiskOp = "content"
	// DiskPolicy reads a host's golem.hcl into Data, and sets Found if the file exists.
	DiskPolicy DiskOp = "policy"
)

// A DiskAnswer is the result of a DiskQuery.
type DiskAnswer struct {
	Found bool       `json:"found,omitempty"`
	Data  []byte     `json:"data,omitempty"`
	Files []DiskFile `json:"files,omitempty"`
	// CRProgram names a hashed file whose #! line ends in a carriage return, relative to the path: "." is the path itself.
	CRProgram ExactText `json:"cr_program,omitempty"`
	// IsOutside is set for a file outside the scroll's directories, and IsClosed if not everybody may read that file.
	IsOutside bool `json:"is_outside,omitempty"`
	IsClosed  bool `json:"is_closed,omitempty"`
	HasKey    bool `json:"has_key,omitempty"` // the start of a hashed file has a private key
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
	// maxFolderFiles limits the files in a directory attribute, so that a wrong path like "/" does not hash a whole
	// disk.
	maxFolderFiles = 2000
)

// errOffline is returned for a file on the remote host under Options.Offline.
var errOffline = errors.New("only the host has it")

// isRemotePath reports whether a path in the scroll refers to a file on a remote host. A preview treats the files
// that it must not publish in the same way.
func (e *evaluator) isRemotePath(name string) bool {
	hasRemoteHost := e.opts.HostDisk != nil || e.opts.Offline
	return (hasRemoteHost && filepath.IsAbs(name)) || e.isBeyondPreview(name)
}

// queryDisk runs a DiskQuery for a path in the scroll, on the machine that has the file.
func (e *evaluator) queryDisk(op DiskOp, name, pattern string) (DiskAnswer, error) {
	q := DiskQuery{Op: op, Path: ExactText(e.absPath(name)), Pattern: pattern}
	q.AsksMode = (op == diskRead || op == diskHash) && e.isOutside(name)
	switch {
	case !e.isRemotePath(name):
		q.Journal, q.scrollDir = e.opts.Journal, e.absPath(".")
		e.budget.isHashing.Store(op == diskHash || op == DiskContent || op == diskFolder)
		defer e.budget.isHashing.Store(false)
		if op == diskFolder || op == DiskContent {
			pattern = "**"
		}
		if pattern != "" {
			e.files.inputs.add(string(q.Path), pattern)
		}
		e.module.recordRead(name)
		answer, err := q.answer(e.files.trackPath)
		if errors.Is(err, fs.ErrNotExist) && !filepath.IsAbs(name) && e.module.displayDir != "" {
			err = fmt.Errorf("%w in %s", err, e.module.displayDir)
		}
		return answer, err
	case e.opts.Offline:
		e.neededHostFile = true
		return DiskAnswer{}, errOffline
	}
	return e.opts.HostDisk(q)
}

// hostFilePrefix marks a path in Glyph.Files as a file on the remote host. UnpackScroll strips it on that host.
const hostFilePrefix = "host:"

// glyphFilePath converts a path in the scroll to the form used in Glyph.Files.
func (e *evaluator) glyphFilePath(name string) string {
	if e.isRemotePath(name) {
		return hostFilePrefix + name
	}
	return e.absPath(name)
}

// Answer runs the query on this machine.
func (q DiskQuery) Answer() (DiskAnswer, error) { return q.answer(func(string) {}) }

// answer runs the query, and calls track with each path that it reads or looks for.
func (q DiskQuery) answer(track func(string)) (a DiskAnswer, err error) {
	path := string(q.Path)
	track(path)
	if q.AsksMode {
		defer func() { a.IsOutside, a.IsClosed = true, isClosed(path, q.scrollDir) }()
	}
	switch q.Op {
	case diskRead:
		a.Data, err = readRegularFile(path)
	case diskExists:
		var st fs.FileInfo
		if st, err = os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			return a, nil
		}
		a.Found = err == nil && st.Mode().IsRegular()
	case diskGlob:
		if a.Found = isDir(path); a.Found && doublestar.ValidatePattern(q.Pattern) {
			a.Files, err = glob(trackingFS{os.DirFS(path), path, track}, q.Pattern)
		}
	case diskHash, DiskContent:
		if q.Op == DiskContent && isDir(path) {
			return hashDirectory(path, q.Journal, track)
		}
		return hashFile(path)
	case diskFolder:
		return hashFolder(path, track)
	case DiskPolicy:
		track(filepath.Dir(path))
		if a.Data, err = readBytes("host policy", path); errors.Is(err, fs.ErrNotExist) && !isDanglingLink(path) {
			return a, nil
		}
		a.Found = true
	default:
		err = fmt.Errorf("look at %s: there is no query %q", path, q.Op)
	}
	return a, err
}

func readRegularFile(path string) ([]byte, error) {
	st, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, unwrapPathError(err)
	case !st.Mode().IsRegular():
		return nil, errors.New("it is not a regular file")
	case st.Size() > maxFunctionFile:
		return nil, errors.New("it is larger than 64 MiB; a file's source argument takes any size")
	}
	data, err := os.ReadFile(path)
	return data, unwrapPathError(err)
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
	return files, unwrapPathError(err)
}

// hashFile hashes a regular file of any size, in little memory.
func hashFile(path string) (a DiskAnswer, err error) {
	st, err := os.Stat(path)
	if err != nil {
		return a, unwrapPathError(err)
	}
	if st.IsDir() {
		return a, errors.New("it is a directory, not a file")
	}
	if !st.Mode().IsRegular() {
		return a, errors.New("it is not a regular file")
	}
	f, err := os.Open(path)
	if err != nil {
		return a, unwrapPathError(err)
	}
	defer f.Close()
	hash := sha256.New()
	buf := make([]byte, min(max(st.Size()+1, 512), 64<<10)) // most files are small; os.File.WriteTo would allocate a large buffer
	n, err := f.Read(buf)
	if err != nil && !errors.Is(err, io.EOF) {
		return a, err
	}
	hash.Write(buf[:n])
	a.HasKey = len(mask.PrivateKeys(string(buf[:n]))) > 0
	if hasCRShebang(string(buf[:min(n, maxShebang)])) {
		a.CRProgram = "."
	}
	rest, err := io.CopyBuffer(hash, struct{ io.Reader }{f}, buf)
	a.Files = []DiskFile{{SHA256: hex.EncodeToString(hash.Sum(nil)), Size: int64(n) + rest}}
	return a, err
}

// hashDirectory hashes a directory's tar. It refuses a directory that contains the journal, which has secrets and
// changes with every run.
func hashDirectory(path, journal string, track func(string)) (a DiskAnswer, err error) {
	if journal != "" && isInside(journal, path) {
		return a, fmt.Errorf("it contains golem's journal, %s; put the files to copy into a directory of their own", journal)
	}
	d, err := listDirectory(path, track)
	if err != nil {
		return a, err
	}
	content := d.content()
	defer content.Close()
	hash := sha256.New()
	size, err := io.Copy(hash, content)
	if err != nil {
		return a, err
	}
	program, err := d.findCRProgram()
	return DiskAnswer{Found: true, Files: []DiskFile{{SHA256: hex.EncodeToString(hash.Sum(nil)), Size: size}}, CRProgram: ExactText(program)}, err
}

// hashFolder hashes all files below a directory.
func hashFolder(root string, track func(string)) (a DiskAnswer, err error) {
	err = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		track(path)
		if err != nil {
			return unwrapPathError(err)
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
		if !utf8.ValidString(rel) { // the journal could not store the name for an undo
			return fmt.Errorf("the name %s is not UTF-8; rename that file", strconv.Quote(rel))
		}
		if len(a.Files) == maxFolderFiles {
			return fmt.Errorf("it holds more than %d files", maxFolderFiles)
		}
		st, err := entry.Info()
		if err != nil {
			return unwrapPathError(err)
		}
		hashed, err := hashFile(path)
		if err != nil {
			return err
		}
		file := hashed.Files[0]
		file.Name, file.Exec = ExactText(filepath.ToSlash(rel)), st.Mode()&0o100 != 0
		a.Files = append(a.Files, file)
		if a.CRProgram == "" && hashed.CRProgram != "" {
			a.CRProgram = file.Name
		}
		return nil
	})
	return a, err
}
