package scrolls

import (
	"path/filepath"
	"slices"
	"strings"
)

// isBeyondPreview reports whether a preview must leave out a file, because ".." or a link leads out of the directories
// of the scroll, its modules and its inventory. A workflow publishes the preview, also for a stranger's pull request.
func (e *evaluator) isBeyondPreview(name string) bool {
	if e.opts.Preview == nil || filepath.IsAbs(name) {
		return false
	}
	file, err := filepath.EvalSymlinks(e.absPath(name))
	if err != nil {
		return false // reading the file reports the error
	}
	if slices.ContainsFunc(e.ownDirs(), func(dir string) bool { return isInSourceTree(file, dir) }) {
		return false
	}
	if note := "A file outside the scroll's directory is an unknown value here."; !slices.Contains(e.opts.Preview.Notes, note) {
		e.opts.Preview.addNote("%s", note)
	}
	return true
}

// isInSourceTree reports whether a real path is in a directory, and not in .git, which may hold a workflow's token.
func isInSourceTree(file, dir string) bool {
	dir, err := Abs(dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return false
	}
	below, err := filepath.Rel(dir, file)
	return err == nil && filepath.IsLocal(below) && !slices.Contains(strings.Split(filepath.ToSlash(below), "/"), ".git")
}
