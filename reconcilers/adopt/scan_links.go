package adopt

import (
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/uses"
)

// realPath resolves the symlinks among a path's parents, like a /home that points to another disk. Unlike World.Resolve,
// it never accesses a network file system.
func (s *scanner) realPath(p string) string {
	for range port.MaxLinks {
		link, target := s.firstLinkAbove(p)
		if link == "" {
			break
		}
		p = path.Join(target, strings.TrimPrefix(p, link))
	}
	return p
}

// firstLinkAbove returns the topmost symlink among a path's parents, and its absolute target. Both are "" if there is no
// link that is safe to follow.
func (s *scanner) firstLinkAbove(p string) (link, target string) {
	for _, dir := range slices.Backward(host.Ancestors(p)) {
		if uses.IsRemote(s.w, dir) {
			break
		}
		n, err := s.w.Look(dir)
		if err != nil || n.Type != host.Link {
			continue
		}
		if at, err := s.w.Resolve(dir, false); err != nil || at.Owners != nil { // another user may have planted the link
			break
		}
		target = string(n.Target)
		if !path.IsAbs(target) {
			target = path.Join(path.Dir(dir), target)
		}
		return dir, target
	}
	return "", ""
}

// resolveScope resolves symlinks in the paths of --exclude and --include, because the scan compares only real paths.
func (s *scanner) resolveScope() {
	s.scope.realExclude = map[string]string{}
	for _, pattern := range s.scope.exclude {
		s.scope.realExclude[pattern] = s.realPath(pattern)
	}
	s.scope.include = slices.Clone(s.scope.include)
	for i, p := range s.scope.include {
		s.scope.include[i] = s.realPath(p)
	}
}

// remarkOnBehindLinks adds a remark for each path that is referenced through a symlink and was not scanned.
func (c *drafter) remarkOnBehindLinks() {
	for _, named := range slices.Sorted(maps.Keys(c.behindLinks)) {
		p := c.realPath(named)
		isScanned := host.Beneath(p, "/etc") || systemTree().MatchString(p)
		isKnown := c.reached[p] || c.owner(p) != "" || c.managed.has("file", p)
		isLeftOut := c.isInDataDir(p) || c.skips(p)
		if isScanned || isKnown || isLeftOut {
			continue
		}
		if c.exists(p) {
			c.remark("%s (%s): a link leads to it; --include declares it as %s", host.Quoted(named), usedBy(c.behindLinks[named]), host.Quoted(p))
		}
	}
}
