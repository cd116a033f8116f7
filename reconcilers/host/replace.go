package host

import (
	"errors"
	"os"
	"path/filepath"
)

// ReplaceFile atomically replaces one of golem's own files. The write callback fills a temporary file in the same
// directory, created by os.CreateTemp with the given pattern and mode 0600. The callback must call Sync if the file has
// to survive a power cut. For paths that glyphs manage, use package swap instead.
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

// SyncDir makes the new, renamed and removed entries of a directory survive a power cut.
func SyncDir(name string) error {
	dir, err := os.Open(name)
	if err != nil {
		return err
	}
	defer dir.Close()
	return dir.Sync()
}
