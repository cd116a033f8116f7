package scrolls

import (
	"os"
	"path/filepath"
	"strings"
)

// Abs returns a clean absolute path of the file that the kernel finds at path. filepath.Abs cuts ".." off as text,
// which names another file after a symbolic link, including one in $PWD. Abs resolves links only in that case.
func Abs(path string) (string, error) {
	last := strings.LastIndex("/"+path+"/", "/../")
	if last < 0 {
		return filepath.Abs(path)
	}
	dir, rest := path[:last+len("..")], path[last+len(".."):]
	if !filepath.IsAbs(dir) {
		current, err := os.Getwd()
		if err != nil {
			return "", err
		}
		dir = current + "/" + dir
	}
	// If there is no such directory, the caller's read reports it.
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		if cut, err := filepath.EvalSymlinks(filepath.Clean(dir)); err != nil || cut != real {
			dir = real
		}
	}
	return filepath.Join(dir, rest), nil
}
