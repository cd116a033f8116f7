package scrolls

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The keys of a file's source that say why a copy must be private. Journals of golem 1.6.0 and older have neither.
const (
	// SourceIsClosed is set for a source outside the scroll's directories. It is true if not everybody may read the source.
	SourceIsClosed = "closed"
	// SourceHasKey is set if the source has a private key.
	SourceHasKey = "has_key"
)

// ownDirs returns the directories of the scroll, of the modules that are being read, and of the inventory.
func (e *evaluator) ownDirs() (dirs []string) {
	for module := e.module; module != nil; module = module.parent {
		dirs = append(dirs, module.dir)
	}
	if inv := e.opts.Inventory; inv != nil {
		dirs = append(dirs, filepath.Dir(inv.Path))
	}
	return dirs
}

// isOutside reports whether a path is absolute, or leads out of the scroll's directories. The modes inside those tell only a checkout's umask.
func (e *evaluator) isOutside(name string) bool {
	if filepath.IsAbs(name) || e.isRemotePath(name) {
		return true
	}
	file := e.absPath(name)
	if filepath.IsLocal(name) && !e.files.hasLinkIn(file, e.module.dir) {
		return false
	}
	file, err := filepath.EvalSymlinks(file)
	return err == nil && !slices.ContainsFunc(e.ownDirs(), func(dir string) bool { return isInSourceTree(file, dir) })
}

// hasLinkIn reports whether a file, or one of its directories below top, is a link. It looks at each directory once.
func (s *sourceFiles) hasLinkIn(file, top string) bool {
	if len(file) <= len(top) {
		return false
	}
	isLink, known := s.links[file]
	if !known {
		info, err := os.Lstat(file)
		isLink = err != nil || info.Mode()&os.ModeSymlink != 0 || s.hasLinkIn(filepath.Dir(file), top)
		if s.links == nil {
			s.links = map[string]bool{}
		}
		s.links[file] = isLink
	}
	return isLink
}

// isClosed reports whether the mode of a file, or of a directory above it, keeps other users from reading the file. A directory that
// also holds the scroll, like /root, says nothing of the file, and neither does the directory of a public key.
func isClosed(file, scrollDir string) bool {
	const othersRead, othersEnter = 0o004, 0o001
	lacks := func(path string, bit os.FileMode) bool {
		info, err := os.Stat(path)
		return err != nil || info.Mode()&bit == 0
	}
	file, err := filepath.EvalSymlinks(file)
	if err != nil || lacks(file, othersRead) {
		return true
	}
	for dir := filepath.Dir(file); dir != "/" && !strings.HasSuffix(file, ".pub"); dir = filepath.Dir(dir) {
		if holdsScroll := scrollDir != "" && isInside(scrollDir, dir); !holdsScroll && lacks(dir, othersEnter) {
			return true
		}
	}
	return false
}
