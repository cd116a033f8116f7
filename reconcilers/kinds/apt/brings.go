package apt

import (
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// MayBring guesses whether a package planned for installation earlier in this run ships the given file; its contents
// are unknown until the download. It returns a phrase for the plan that names the candidates, or "". With onlyAlike, a
// package must be named like a part of the path.
func MayBring(w *port.World, file string, onlyAlike bool) string {
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.db == nil || !isShippable(file) {
		return ""
	}
	all, alike, declared := map[scrolls.Key]bool{}, map[scrolls.Key]bool{}, map[scrolls.Key]bool{}
	for _, resource := range c.touched {
		if !c.predicted[resource].Installed() || c.db.State(resource).Installed() {
			continue
		}
		key := c.askedBy[resource]
		all[key] = true
		if isNamedLike(resource, file) {
			alike[key] = true
			for _, g := range c.declared[resource] {
				declared[g.Key] = true
			}
		}
	}
	if len(declared) > 0 { // name the glyphs that declare the package, not just the one that its transaction is listed under
		alike = declared
	}
	if len(alike) > 0 || onlyAlike {
		all = alike
	}
	if len(all) > 3 {
		return "a package that comes before it"
	}
	var names []string
	for _, key := range slices.Sorted(maps.Keys(all)) {
		names = append(names, string(key))
	}
	return strings.Join(names, " or ")
}

// isShippable reports whether Debian's policy allows a package to ship a file at this path.
func isShippable(file string) bool {
	return !slices.ContainsFunc([]string{"/home", "/media", "/mnt", "/root", "/run", "/srv", "/tmp", "/usr/local", "/var/tmp"},
		func(dir string) bool { return host.Beneath(file, dir) })
}

// isNamedLike reports whether a component of a path equals a package's name or is a prefix of it. For example,
// /etc/nginx/nginx.conf probably belongs to nginx-light.
func isNamedLike(resource, file string) bool {
	name, _, _ := strings.Cut(resource, ":")
	for part := range strings.SplitSeq(strings.TrimPrefix(file, "/"), "/") {
		part = strings.TrimSuffix(part, path.Ext(part))
		if part == name || (part != "" && strings.HasPrefix(name, part+"-")) {
			return true
		}
	}
	return false
}

// MayMake guesses which new packages will create a user or group by the time g is applied. It returns a phrase for the
// plan, like "comes with apt:nginx", or "". Package scripts are unknown until the download, but most name the account
// after their package.
func MayMake(w *port.World, g *scrolls.Glyph, account string) string {
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.db == nil || g == nil {
		return ""
	}
	var all, alike []string
	for resource, glyphs := range c.declared {
		if c.db.State(resource).Installed() {
			continue
		}
		for _, by := range glyphs {
			if !w.Before(by.Key, g.Key) {
				continue
			}
			all = append(all, string(by.Key))
			if name, _, _ := strings.Cut(resource, ":"); strings.HasPrefix(name, account) || strings.HasPrefix(account, name) {
				alike = append(alike, string(by.Key))
			}
		}
	}
	slices.Sort(all)
	slices.Sort(alike)
	switch {
	case len(alike) > 0:
		return "comes with " + strings.Join(alike, " or ")
	case len(all) > 3:
		return "if a package brings it"
	case len(all) > 0:
		return "if " + strings.Join(all, " or ") + " brings it"
	}
	return ""
}
