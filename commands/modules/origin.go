package modules

import (
	"archive/zip"
	"bytes"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"golem/internal/phrases"
)

// OriginFile names the file in a module's copy that records the source module and golem's version.
const OriginFile = ".golem-origin"

// firstReleaseZip holds the modules of release 245d7e80, which wrote no OriginFile. The archive never changes.
//
//go:embed first_release.zip
var firstReleaseZip []byte

// fileContents maps the file names of one module version to their content, with "\n" line endings.
type fileContents map[string]string

// An origin is the content of an OriginFile.
type origin struct {
	Note   string `json:"note"`
	Module string `json:"module"`
	Golem  string `json:"golem"` // the version that wrote the copy
	// Zip holds the unedited files. They are compressed so that a search and replace across the copy cannot alter them.
	Zip []byte `json:"zip"`
}

// Origin returns the OriginFile for a copy that this version of golem makes.
func (m Module) Origin(version string) (File, error) {
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	for _, name := range fileNames(m.files) {
		w, err := archive.Create(name)
		if err == nil {
			_, err = io.WriteString(w, m.files[name])
		}
		if err != nil {
			return File{}, fmt.Errorf("pack %s: %w", name, err)
		}
	}
	if err := archive.Close(); err != nil {
		return File{}, fmt.Errorf("pack %s: %w", m.Name, err)
	}
	text, err := json.MarshalIndent(origin{"golem add --update needs this file. Commit it, and do not edit it.", m.Name, version, packed.Bytes()}, "", "  ")
	return File{OriginFile, string(text) + "\n"}, err
}

// readOrigin reads the OriginFile of a directory; nil if it has none.
func readOrigin(dir string) (*origin, error) {
	data, err := readSmallFile(filepath.Join(dir, OriginFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var o origin
	if err := json.Unmarshal(data, &o); err != nil {
		return nil, damagedOriginError(err)
	}
	return &o, nil
}

func damagedOriginError(cause error) error {
	return phrases.WrapWithHint(fmt.Errorf("read %s: %w", OriginFile, cause), "restore that file from git, or move the copy away and add the module again")
}

// unzip returns the files below a directory of a zip archive.
func unzip(data []byte, dir string) (fileContents, error) {
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return nil, err
	}
	return readTree(archive, dir)
}

// readTree returns the files below a directory; none if the directory is missing.
func readTree(files fs.FS, dir string) (fileContents, error) {
	all := fileContents{}
	err := fs.WalkDir(files, dir, func(name string, e fs.DirEntry, err error) error {
		if name == dir && errors.Is(err, fs.ErrNotExist) {
			return nil
		} else if err != nil || e.IsDir() {
			return err
		}
		data, err := fs.ReadFile(files, name)
		all[strings.TrimPrefix(name, dir+"/")] = string(data)
		return err
	})
	return all, err
}

// guessBase guesses which version a copy without an OriginFile was made from: the first release, or the current version
// if it was copied from golem's source tree. It returns nil if the files resemble neither.
func guessBase(copied, first, present fileContents) fileContents {
	const least = 0.5
	for name, text := range first {
		if copied[name] == text && present[name] != text {
			return first
		}
	}
	switch old, now := similarity(copied, first), similarity(copied, present); {
	case max(old, now) < least:
		return nil
	case now > old:
		return present
	}
	return first
}

// similarity returns the fraction of lines that two versions share, from 0 to 1.
func similarity(a, b fileContents) float64 {
	unmatched, shared, total := map[[2]string]int{}, 0, 0
	for name, text := range a {
		for line := range strings.Lines(text) {
			unmatched[[2]string{name, line}]++
			total++
		}
	}
	for name, text := range b {
		for line := range strings.Lines(text) {
			if at := [2]string{name, line}; unmatched[at] > 0 {
				unmatched[at]--
				shared += 2
			}
			total++
		}
	}
	return float64(shared) / float64(max(total, 1))
}
