package scrolls

import (
	"os"
	"path/filepath"
	"strings"
)

// Abs is like filepath.Abs, but handles ".." after a symbolic link (also one in $PWD) as the kernel does. It resolves
// links only if removing ".." lexically would name a different file.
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
	// Ignore a missing directory here: the caller gets that error when it reads the path.
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		if cut, err := filepath.EvalSymlinks(filepath.Clean(dir)); err != nil || cut != real {
			dir = real
		}
	}
	return filepath.Join(dir, rest), nil
}
