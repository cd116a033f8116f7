package adopt

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/bmatcuk/doublestar/v4"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/undo/uses"
)

// A Scope holds the paths of --exclude and --include. Each path covers its whole subtree, and the deepest match wins.
type Scope struct {
	exclude, include []string
	realExclude      map[string]string // each pattern with its links resolved
}

// NewScope checks the values of --exclude, which may be patterns, and of --include.
func NewScope(exclude, include []string) (*Scope, error) {
	s := &Scope{}
	for _, p := range exclude {
		if !path.IsAbs(p) || !doublestar.ValidatePattern(p) {
			return nil, fmt.Errorf("--exclude takes an absolute path or a pattern, like /srv/old or '/etc/**/*.pem', and not %q", p)
		}
		s.exclude = append(s.exclude, path.Clean(p))
	}
	for _, p := range include {
		if !path.IsAbs(p) {
			return nil, fmt.Errorf("--include takes an absolute path, like /srv/app, and not %q", p)
		}
		s.include = append(s.include, path.Clean(p))
	}
	return s, nil
}

// decide matches a path and its parents against --exclude and --include, and stops at the deepest match. It returns the
// matching --exclude patterns, or true if only --include matches there.
func (s Scope) decide(p string) (excludedBy []string, isIncluded bool) {
	for at := p; ; at = path.Dir(at) {
		matches := func(pattern string) bool { return pattern == at || doublestar.MatchUnvalidated(pattern, at) }
		for _, pattern := range s.exclude {
			if matches(pattern) || matches(s.realExclude[pattern]) {
				excludedBy = append(excludedBy, pattern)
			}
		}
		if len(excludedBy) == 0 && slices.Contains(s.include, at) {
			return nil, true
		}
		if len(excludedBy) > 0 || at == path.Dir(at) {
			return excludedBy, false
		}
	}
}

// skips reports whether the scan must skip a path: it is excluded, or on a network file system, where any call may hang.
func (s *scanner) skips(p string) bool {
	patterns, _ := s.scope.decide(p)
	for _, pattern := range patterns {
		s.matched[pattern] = true
	}
	if len(patterns) > 0 {
		return true
	}
	if !path.IsAbs(p) || !uses.IsRemote(s.w, p) {
		return false
	}
	for uses.IsRemote(s.w, path.Dir(p)) {
		p = path.Dir(p)
	}
	if !slices.Contains(s.remote, p) {
		s.remote = append(s.remote, p)
	}
	return true
}

// remarkOnSkipped adds a remark for each skipped network file system and each --exclude pattern.
func (s *scanner) remarkOnSkipped() {
	for _, p := range s.remote {
		s.remark("%s: it is a network file system, so golem did not look into it", host.Quoted(p))
	}
	for _, pattern := range s.scope.exclude {
		if s.matched[pattern] {
			s.remark("%s: --exclude leaves it out", host.Quoted(pattern))
		} else {
			s.remark("%s: this --exclude matches nothing that the scan came across; check its spelling", host.Quoted(pattern))
		}
	}
}

// maxEntries limits the entries that a scan examines in one directory tree.
const maxEntries = 5000

// firstNames returns up to maxEntries+1 entries of a directory, sorted.
func (s *scanner) firstNames(dir string) ([]string, error) {
	if n, err := s.w.Look(dir); err != nil || n.Type != host.Dir {
		return nil, err
	}
	f, err := s.w.Host.OpenAt(dir)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	names, err := f.Readdirnames(maxEntries + 1)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, host.Wrap(err, "list", dir)
	}
	slices.Sort(names)
	return names, s.ctx.Err()
}

// list returns a directory and the paths below it, except directories like .git. It stops once it exceeds the given count.
func (s *scanner) list(root string, most int) ([]string, error) {
	found := []string{root}
	for i := 0; i < len(found) && len(found) <= most; i++ {
		names, err := s.firstNames(found[i])
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			if p := path.Join(found[i], name); !slices.Contains(versioned, name) && !s.skips(p) {
				found = append(found, p)
			}
		}
	}
	return found, nil
}

// firstOf joins up to the given number of words for a message, and ends with "N more" if there are others.
func firstOf(words []string, most int) string {
	if len(words) > most {
		words = append(words[:most:most], fmt.Sprintf("%d more", len(words)-most))
	}
	return phrases.AndList(words)
}
