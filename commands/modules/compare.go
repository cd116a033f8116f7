package modules

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
)

// A DiffersError reports that a directory holds a different module than the one being added, or an edited copy of it.
type DiffersError struct {
	Dir   string
	Files []string // relative to Dir
}

func (e *DiffersError) Error() string {
	return fmt.Sprintf("%s differs from golem's module in %s", e.Dir, strings.Join(e.Files, ", "))
}

// A File is one file of a module.
type File struct {
	Name string // relative to the module
	Text string
}

// MissingFiles returns the module's files that dir lacks. It returns a DiffersError if a file differs, or if files are
// missing and dir has .hcl files that are not the module's.
func (m Module) MissingFiles(dir string) ([]File, error) {
	disk, err := readDiskFiles(dir, fileNames(m.files))
	if err != nil {
		return nil, err
	}
	var missing []File
	var differs []string
	for _, name := range fileNames(m.files) {
		if text, exists := disk.files[name]; !exists {
			missing = append(missing, File{name, m.files[name]})
		} else if text != m.files[name] {
			differs = append(differs, name)
		}
	}
	if len(missing) > 0 { // the new files would be loaded together with any other .hcl files
		foreign, err := m.extraHCLFiles(dir)
		if err != nil {
			return nil, err
		}
		differs = append(differs, foreign...)
	}
	if len(differs) > 0 {
		return nil, &DiffersError{dir, differs}
	}
	return missing, nil
}

// extraHCLFiles lists the .hcl files of a directory that the module does not have.
func (m Module) extraHCLFiles(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var foreign []string
	for _, e := range entries {
		if _, shipped := m.files[e.Name()]; !shipped && strings.HasSuffix(e.Name(), ".hcl") {
			foreign = append(foreign, e.Name())
		}
	}
	return foreign, err
}
