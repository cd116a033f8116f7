package host

import (
	"errors"
	"os"
	"path/filepath"
)

// ReplaceFile writes one of golem's own files whole or not at all: write fills a temporary file beside it, which then
// takes its name. The temporary file has mode 0600 and a name by pattern, as in os.CreateTemp. For a file that must
// survive a power cut, write ends with Sync.
//
// It is not for the paths that glyphs manage: package swap replaces those.
func ReplaceFile(file, pattern string, write func(*os.File) error) error {
	tmp, err := os.CreateTemp(filepath.Dir(file), pattern)
	if err != nil {
		return err
	}
	if err = errors.Join(write(tmp), tmp.Close()); err == nil {
		err = os.Rename(tmp.Name(), file)
	}
	if err != nil {
		return errors.Join(err, os.Remove(tmp.Name()))
	}
	return nil
}
