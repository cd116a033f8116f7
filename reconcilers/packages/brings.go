package packages

import (
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// MayBring names, for the plan, who may put a file at a path before this point of the run: the
// glyphs for which packages are installed. It returns "" if nobody may. What is in a package is not
// known before it is fetched. With onlyAlike, it names only those whose packages are called like a part of the path.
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
		if all[key] = true; isNamedLike(resource, file) {
			alike[key] = true
			for _, g := range c.declared[resource] {
				declared[g.Key] = true
			}
		}
	}
	if len(declared) > 0 { // askedBy has only the first glyph of a transaction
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

// isShippable says whether a package may hold a file of this path. Debian's policy forbids it for
// some directories.
func isShippable(file string) bool {
	return !slices.ContainsFunc([]string{"/home", "/media", "/mnt", "/root", "/run", "/srv", "/tmp", "/usr/local", "/var/tmp"},
		func(dir string) bool { return host.Beneath(file, dir) })
}

// isNamedLike says whether a part of a path is a package's name or begins it. For example,
// /etc/nginx/nginx.conf probably belongs to nginx-light.
func isNamedLike(resource, file string) bool {
	name, _, _ := strings.Cut(resource, ":")
	for part := range strings.SplitSeq(strings.TrimPrefix(file, "/"), "/") {
		part = strings.TrimSuffix(part, path.Ext(part))
		if part == name || part != "" && strings.HasPrefix(name, part+"-") {
			return true
		}
	}
	return false
}

// MayMake says what may make a user or group of this name before a glyph: the scripts of packages that the run installs. It
// returns "" if nothing may. What they make is not known before they are fetched, but most call an account as themselves.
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
