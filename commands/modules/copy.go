package modules

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"golem/internal/phrases"
)

// An Age compares the module version that a copy was made from with the version in this golem.
type Age string

const (
	Current Age = "current"
	Old     Age = "old"
	Newer   Age = "newer"
)

// A Copy is a directory that was copied from one of the modules, and may have been edited since.
type Copy struct {
	Dir    string
	Module Module
	Age    Age
	// GolemVersion is the version that wrote the copy; "" if the copy does not record it.
	GolemVersion string

	base   fileContents // the files as they were copied, before any edits
	onDisk diskFiles
}

// diskFiles holds the current files of a copy, with line endings normalized to "\n".
type diskFiles struct {
	files    fileContents
	usesCRLF map[string]bool // by file name; git on Windows converts line endings, which does not count as an edit
}

// ReadCopy reads dir as a copy of one of the modules, or returns nil if it is not one. version is golem's version.
func ReadCopy(all []Module, dir, version string) (*Copy, error) {
	if info, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) || (err == nil && !info.IsDir()) {
		return nil, nil
	}
	from, err := readOrigin(dir)
	if err != nil {
		return nil, err
	}
	c := &Copy{Dir: dir, Module: Module{Name: filepath.Base(dir)}, Age: Old}
	if from != nil {
		c.Module.Name, c.GolemVersion = from.Module, from.Golem
	}
	if semver.Compare("v"+c.GolemVersion, "v"+version) > 0 {
		c.Age = Newer
	}
	at := slices.IndexFunc(all, func(m Module) bool { return m.Name == c.Module.Name })
	switch {
	case at < 0 && c.Age == Newer:
		return c, nil
	case at < 0 && from != nil:
		return nil, damagedOriginError(fmt.Errorf("there is no module %q", from.Module))
	case at < 0:
		return nil, nil
	}
	c.Module = all[at]
	if err := c.readFiles(from); err != nil || c.base == nil {
		return nil, err
	}
	if maps.Equal(c.base, c.Module.files) {
		c.Age = Current
	}
	return c, nil
}

// readFiles loads the copy's original files (c.base) and current files (c.onDisk). If from is nil, it guesses the
// originals.
func (c *Copy) readFiles(from *origin) (err error) {
	packed, dir := firstReleaseZip, c.Module.Name
	if from != nil {
		packed, dir = from.Zip, "."
	}
	if c.base, err = unzip(packed, dir); err != nil {
		return damagedOriginError(err)
	}
	if c.onDisk, err = readDiskFiles(c.Dir, fileNames(c.base, c.Module.files)); err != nil {
		return err
	}
	if from == nil {
		c.base = guessBase(c.onDisk.files, c.base, c.Module.files)
	}
	return nil
}

// fileNames returns the sorted union of the file names in all versions.
func fileNames(versions ...fileContents) []string {
	all := fileContents{}
	for _, version := range versions {
		maps.Copy(all, version)
	}
	return slices.Sorted(maps.Keys(all))
}

// readDiskFiles reads the named files from dir, skipping those that do not exist.
func readDiskFiles(dir string, names []string) (diskFiles, error) {
	c := diskFiles{fileContents{}, map[string]bool{}}
	for _, name := range names {
		file := filepath.Join(dir, name)
		if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return c, err
		}
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
			c.files[name] = "" // a directory or a dangling symlink differs from every file of a module
			continue
		}
		data, err := readSmallFile(file)
		if err != nil {
			return c, err
		}
		c.files[name] = strings.ReplaceAll(string(data), "\r\n", "\n")
		c.usesCRLF[name] = len(c.files[name]) < len(data)
	}
	return c, nil
}

// maxFileSize limits each file read from a module's copy. Real module files have only a few kilobytes.
const maxFileSize = 16 << 20

func readSmallFile(name string) ([]byte, error) {
	if info, err := os.Stat(name); err == nil && info.Size() > maxFileSize {
		return nil, phrases.WithHint(fmt.Sprintf("read %s: it is too large for a module (%d bytes; the limit is %d MiB)", name, info.Size(), maxFileSize>>20),
			"restore that file from git, or move the copy away and add the module again")
	}
	return os.ReadFile(name)
}
