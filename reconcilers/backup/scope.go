package backup

import (
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/data/files"
	"golem/reconcilers/data/restic"
	"golem/reconcilers/host"
	"golem/reconcilers/undo/changeset"
)

// A scope decides which files below an item's paths belong to that item.
type scope struct {
	mounts    files.Mounts
	resolver  *resolver
	dirs      *dirs
	directory string   // the repository, if it is on this host
	exclude   []string // the module's input
}

// The names of a restore's own directories end like this.
const (
	asideInfix    = ".before-restore-"
	scratchSuffix = ".golem-restoring"
)

// ownPatterns match the files of the backup itself, and the checkpoints, which no item includes.
func (s *scope) ownPatterns() []string {
	patterns := []string{"*" + asideInfix + "[0-9]*", "*" + scratchSuffix, s.dirs.cache, s.dirs.copies, "*" + checkpoint.CatalogSuffix}
	if dir := s.repositoryDir(); dir != "" {
		patterns = append(patterns, restic.Literal(dir))
	}
	return patterns
}

// repositoryDir returns the repository's path without links, or "" for a remote repository.
func (s *scope) repositoryDir() string {
	if resolved, err := s.resolver.locate(s.directory); err == nil && s.directory != "" {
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

// exclusions are the files that an item leaves out of its paths.
type exclusions struct {
	patterns restic.Patterns
	tops     []string // the item's paths, without links
}

// exclusionsOf returns the exclusions that a restore obeys. They are those of the item as it is now, whatever the snapshot has:
// another item may have saved the same files.
func (s *scope) exclusionsOf(it *item, saved []savedPath) (exclusions, error) {
	paths := slices.Clone(it.lines["path"])
	for _, one := range saved {
		if !changeset.Within(one.Path, it.lines["path"]...) {
			paths = append(paths, one.Path) // a command has listed it
		}
	}
	byTop := map[string][]string{}
	for _, declared := range paths {
		top, err := s.resolver.locate(declared)
		if err != nil {
			return exclusions{}, err
		}
		byTop[top] = append(byTop[top], s.exclusionsFor(it, declared, top)...)
	}
	all := exclusions{patterns: restic.Parse(joinPatterns(byTop))}
	all.tops = slices.DeleteFunc(slices.Collect(maps.Keys(byTop)), all.patterns.Match)
	return all, nil
}

// joinPatterns makes one list of the patterns of several paths. Inside a path, only its own patterns count.
func joinPatterns(byPath map[string][]string) (all []string) {
	for _, dir := range slices.Sorted(maps.Keys(byPath)) {
		// restic before 0.13 ignores the "!dir" below, so an earlier pattern for exactly dir is deleted, too.
		all = slices.DeleteFunc(all, func(pattern string) bool { return pattern == restic.Literal(dir) })
		if len(all) > 0 {
			all = append(all, "!"+restic.Literal(dir))
		}
		all = append(all, byPath[dir]...)
	}
	return all
}

// hasTree reports whether a path is excluded with everything below it. An excluded directory may hold another path of the item.
func (e exclusions) hasTree(file string) bool {
	return e.patterns.Match(file) && !slices.ContainsFunc(e.tops, func(top string) bool { return host.Beneath(top, file) })
}

// beside returns a name for a directory on the file system of target: next to it, or inside a mount point or a subvolume.
func (s *scope) beside(target, suffix string) string {
	device := deviceOf(target)
	if device != 0 && (s.mounts.Has(target) || device != deviceOf(path.Dir(target))) {
		return target + "/" + suffix
	}
	return target + suffix
}
