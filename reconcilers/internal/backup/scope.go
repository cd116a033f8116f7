package backup

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/internal/backup/files"
	"golem/reconcilers/internal/backup/restic"
)

// A scope decides which files below an item's paths belong to that item.
type scope struct {
	mounts    files.Mounts
	dirs      *dirs
	directory string   // the repository, if it is on this host
	exclude   []string // the module's input
}

// The names of a restore's own directories end like this.
const (
	asideInfix    = ".before-restore-"
	scratchSuffix = ".golem-restoring"
)

// ownPatterns match the files of the backup itself, which no item includes.
func (s *scope) ownPatterns() []string {
	patterns := []string{"*" + asideInfix + "[0-9]*", "*" + scratchSuffix, s.dirs.cache, s.dirs.copies}
	if dir := s.repositoryDir(); dir != "" {
		patterns = append(patterns, restic.Literal(dir))
	}
	return patterns
}

// repositoryDir returns the repository's path without links, or "" for a remote repository.
func (s *scope) repositoryDir() string {
	if resolved, _, err := s.mounts.Resolve(s.directory); err == nil && s.directory != "" {
		return resolved
	}
	return s.directory
}

// exclusionsFor returns the patterns that leave files out of one path of an item. Each is bound to that path,
// so that it takes no files from other items.
func (s *scope) exclusionsFor(it *item, declared, resolved string) (patterns []string) {
	for _, pattern := range slices.Concat(it.lines["exclude"], s.exclude) {
		if !restic.IsValid(pattern) {
			continue // scanner.findPaths reports it
		}
		sign := ""
		if pattern[0] == '!' {
			sign, pattern = "!", pattern[1:]
		}
		rests := []string{"**/" + strings.TrimPrefix(pattern, "**/")}
		if path.IsAbs(pattern) {
			rests = slices.Concat(restic.Below(pattern, declared), restic.Below(pattern, resolved))
		}
		for _, rest := range slices.Compact(rests) {
			patterns = append(patterns, sign+path.Join(restic.Literal(resolved), rest))
		}
	}
	return patterns
}

// beside returns a name for a directory on the file system of target: next to it, or inside a mount point or a subvolume.
func (s *scope) beside(target, suffix string) string {
	device := deviceOf(target)
	if device != 0 && (s.mounts.Has(target) || device != deviceOf(path.Dir(target))) {
		return target + "/" + suffix
	}
	return target + suffix
}
