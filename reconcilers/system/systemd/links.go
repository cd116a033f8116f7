package systemd

import (
	"path"
	"slices"
	"sort"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// LinkDirs are where enabling and masking make links: permanent ones, and ones that last
// until the next boot.
var LinkDirs = []string{Dir, runDir}

// runDir holds the units and links that last until the next boot.
const runDir = "/run/systemd/system"

// PackageMasksDir has a file for each unit that a package's script has masked, as a removal does up to Debian 11.
const PackageMasksDir = "/var/lib/systemd/deb-systemd-helper-masked"

// scriptDirs hold the links of init scripts. Enabling or disabling a unit also renames the
// links of a script with the same name: S01ssh becomes K01ssh.
var scriptDirs = []string{"/etc/rc0.d", "/etc/rc1.d", "/etc/rc2.d", "/etc/rc3.d", "/etc/rc4.d", "/etc/rc5.d", "/etc/rc6.d", "/etc/rcS.d"}

// A Link is a symlink that enables, masks or aliases a unit. The type also describes an empty file that masks a unit,
// and a directory of such links.
type Link struct {
	Path string    `json:"path"`
	Node host.Node `json:"node"`
}

// IsMask reports whether the link is a mask.
func (l Link) IsMask() bool {
	empty := l.Node.Type == host.File && l.Node.Size == 0
	return slices.Contains(LinkDirs, path.Dir(l.Path)) && (empty || string(l.Node.Target) == "/dev/null")
}

// OfScript reports whether the link belongs to an init script.
func (l Link) OfScript() bool { return slices.Contains(scriptDirs, path.Dir(l.Path)) }

// StopsScript reports whether the link is an init script's K link. Enabling the unit renames such links.
func (l Link) StopsScript() bool { return l.OfScript() && path.Base(l.Path)[0] == 'K' }

// IsRuntime reports whether the link is gone after the next boot.
func (l Link) IsRuntime() bool { return strings.HasPrefix(l.Path, "/run/") }

// IsWantDir reports whether the links in a directory enable units, as in
// multi-user.target.wants.
func IsWantDir(dir string) bool {
	return slices.Contains([]string{".wants", ".requires", ".upholds"}, path.Ext(dir))
}

// A LinkSet holds the links of all units, and the .wants directories, by path.
type LinkSet struct {
	links, dirs map[string]host.Node
}

// Links reads the links of all units. The result is cached until the host changes.
func Links(w *port.World) (*LinkSet, error) {
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.readLinks(w.Host)
}

// readLinks is Links for a caller that has locked the cache.
func (c *cache) readLinks(h *host.Host) (*LinkSet, error) {
	changes := h.ChangeCount()
	if c.links != nil && c.linksAt == changes {
		return c.links, nil
	}
	all := &LinkSet{links: map[string]host.Node{}, dirs: map[string]host.Node{}}
	for _, dir := range slices.Concat(LinkDirs, scriptDirs) {
		if err := all.read(h, dir, slices.Contains(LinkDirs, dir)); err != nil {
			return nil, err
		}
	}
	c.links, c.linksAt = all, changes
	return all, nil
}

// read adds the links in a directory. If top is set, it also adds empty mask files, and reads .wants subdirectories.
func (s *LinkSet) read(h *host.Host, dir string, top bool) error {
	if host.Beneath(dir, "/run") && !h.IsUp() { // those links may be the builder's, and no boot sees them
		return nil
	}
	names, err := h.ReadDir(dir)
	if err != nil {
		return err
	}
	d := h.NewDirs()
	defer d.Close()
	for _, name := range names {
		at := path.Join(dir, name)
		n, err := h.Observe(d, at, 0)
		if err != nil {
			return err
		}
		n.Mtime = 0
		isEmptyUnitFile := n.Type == host.File && n.Size == 0 && Suffix(name) != ""
		switch {
		case n.Type == host.Link, top && isEmptyUnitFile:
			s.links[at] = n
		case n.Type == host.Dir && top && IsWantDir(name):
			held, err := h.ReadDir(at)
			if err == nil {
				err = s.read(h, at, false)
			}
			if err != nil {
				return err
			}
			n.Size = int64(len(held))
			s.dirs[at] = n
		}
	}
	return nil
}

// agree reports whether the links confirm the unit's file state: an enabled or
// masked unit has its links, and any other has none.
func (s *LinkSet) agree(u *Unit) bool {
	if u.NeedReload {
		return false
	}
	wanted, lasting, masked := false, false, false
	for at, n := range s.links {
		l := Link{at, n}
		dir, base := host.Split(at)
		named := base == u.ID || slices.Contains(u.Names, base)
		switch {
		case slices.Contains(LinkDirs, dir) && named && l.IsMask():
			masked = true
		case named && !slices.Contains(LinkDirs, dir), n.Type == host.Link && path.Base(string(n.Target)) == u.ID && base != u.ID:
			wanted, lasting = true, lasting || !l.IsRuntime()
		}
	}
	switch u.File {
	case "enabled":
		return lasting && !masked
	case "disabled", "static", "indirect":
		return !wanted && !masked
	case "masked":
		return masked && u.Load == "masked"
	}
	return false
}

// Select returns the matching links, sorted by path.
func (s *LinkSet) Select(match func(Link) bool) []Link { return listed(s.links, match) }

// WantDirs returns the .wants, .requires and .upholds directories, sorted by path.
func (s *LinkSet) WantDirs() []Link { return listed(s.dirs, func(Link) bool { return true }) }

func listed(nodes map[string]host.Node, which func(Link) bool) []Link {
	var all []Link
	for at, n := range nodes {
		if l := (Link{at, n}); which(l) {
			all = append(all, l)
		}
	}
	sort.Slice(all, func(i, j int) bool { return all[i].Path < all[j].Path })
	return all
}
