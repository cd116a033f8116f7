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
)

// An Age says how the module that a copy was made from compares with this golem's.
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
	// Golem is the version that wrote the copy; "" if the copy does not record it.
	Golem string

	base texts // as it was copied
	disk checkout
}

// A checkout has the files of a module as a directory has them.
type checkout struct {
	files texts
	crlf  map[string]bool // git on Windows changes line endings, which is no edit
}

// ReadCopy reads a directory as a copy of one of the modules; nil if it is none. version is this golem's.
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
		c.Module.Name, c.Golem = from.Module, from.Golem
	}
	if semver.Compare("v"+c.Golem, "v"+version) > 0 {
		c.Age = Newer
	}
	at := slices.IndexFunc(all, func(m Module) bool { return m.Name == c.Module.Name })
	switch {
	case at < 0 && c.Age == Newer:
		return c, nil
	case at < 0 && from != nil:
		return nil, damagedOrigin(fmt.Errorf("there is no module %q", from.Module))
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

// readFiles sets the copy's base and its files on the disk. from is nil for a copy without an OriginFile.
func (c *Copy) readFiles(from *origin) (err error) {
	packed, dir := firstRelease, c.Module.Name
	if from != nil {
		packed, dir = from.Zip, "."
	}
	if c.base, err = unpack(packed, dir); err != nil {
		return damagedOrigin(err)
	}
	if c.disk, err = readCheckout(c.Dir, namesIn(c.base, c.Module.files)); err != nil {
		return err
	}
	if from == nil {
		c.base = guessBase(c.disk.files, c.base, c.Module.files)
	}
	return nil
}

// namesIn lists the files of some versions, sorted.
func namesIn(versions ...texts) []string {
	all := texts{}
	for _, version := range versions {
		maps.Copy(all, version)
	}
	return slices.Sorted(maps.Keys(all))
}

// readCheckout reads those of the named files that a directory has.
func readCheckout(dir string, names []string) (checkout, error) {
	c := checkout{texts{}, map[string]bool{}}
	for _, name := range names {
		file := filepath.Join(dir, name)
		if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return c, err
		}
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
			c.files[name] = "" // a directory, or a link to nowhere, differs from every file of a module
			continue
		}
		data, err := os.ReadFile(file)
		if err != nil {
			return c, err
		}
		c.files[name] = strings.ReplaceAll(string(data), "\r\n", "\n")
		c.crlf[name] = len(c.files[name]) < len(data)
	}
	return c, nil
}
