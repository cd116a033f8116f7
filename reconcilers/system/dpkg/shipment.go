package dpkg

import (
	"errors"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// A Shipment is a snapshot of the paths that a set of packages ships, with diversions and symlinked directories resolved.
type Shipment struct {
	// Paths has the paths of each package, and Shippers the packages of each path.
	Paths, Shippers map[string][]string
	// Dirs are the listed paths that contain other listed paths.
	Dirs map[string]bool
}

// ReadShipment reads the file lists of the given packages, or of all packages if resources is nil.
func (db *Database) ReadShipment(h *host.Host, resources []string) (Shipment, error) {
	if resources == nil {
		resources = slices.Collect(maps.Keys(db.Packages))
	}
	diversions, err := ReadDiversions(h)
	if err != nil {
		return Shipment{}, err
	}
	diverted := map[string]Diversion{}
	for _, d := range diversions {
		diverted[d.Path] = d
	}
	lists, count := map[string][]string{}, 0
	for _, resource := range slices.Compact(slices.Sorted(slices.Values(resources))) {
		p := db.Packages[resource]
		if p == nil || p.Status == NotInstalled {
			continue
		}
		if lists[resource], err = p.Info().Paths(h); err != nil {
			return Shipment{}, err
		}
		count += len(lists[resource])
	}
	s := Shipment{Paths: map[string][]string{}, Shippers: make(map[string][]string, count), Dirs: map[string]bool{}}
	realDirs := map[string]string{}
	for _, resource := range slices.Sorted(maps.Keys(lists)) {
		for _, at := range lists[resource] {
			if d, ok := diverted[at]; ok && d.By != db.Packages[resource].Name {
				at = d.To
			}
			if !path.IsAbs(at) || at == "/." {
				continue
			}
			dir, base := host.Split(at)
			if realDirs[dir] == "" {
				realDirs[dir] = realSubdir(h, realDirs[path.Dir(dir)], dir)
				s.Dirs[realDirs[dir]] = true
			}
			if realDirs[dir] != dir {
				at = path.Join(realDirs[dir], base)
			}
			s.Add(resource, at)
		}
	}
	return s, nil
}

// ReadShipment reads the lists of all packages of an inventory.
func (all Inventory) ReadShipment(h *host.Host) (Shipment, error) {
	return (&Database{Packages: all}).ReadShipment(h, nil)
}

// Add records that a package ships a path.
func (s *Shipment) Add(resource, at string) {
	s.Paths[resource] = append(s.Paths[resource], at)
	s.Shippers[at] = append(s.Shippers[at], resource)
}

// Has reports whether a package ships a path.
func (s *Shipment) Has(at string) bool { return len(s.Shippers[at]) > 0 }

// ByOthers reports whether any package outside the given set ships the path.
func (s *Shipment) ByOthers(at string, group map[string]bool) bool {
	return slices.ContainsFunc(s.Shippers[at], func(resource string) bool { return !group[resource] })
}

// RealPath resolves the symlinks in a path's parent directories, like /lib on a host with a merged /usr.
func RealPath(h *host.Host, at string) string {
	return path.Join(RealDir(h, path.Dir(at)), path.Base(at))
}

// realSubdir is like RealDir, but needs only one system call if dir is not a symlink. realParent is "" if unknown.
func realSubdir(h *host.Host, realParent, dir string) string {
	if realParent != "" {
		at := path.Join(realParent, path.Base(dir))
		if _, err := os.Readlink(path.Join(h.Root, at)); errors.Is(err, unix.EINVAL) {
			return at
		}
	}
	return RealDir(h, dir)
}

// RealDir resolves the symlinks in a directory's path, within the host's root. The root itself is not resolved: for a
// sandboxed copy of the host, it is a special link in /proc.
func RealDir(h *host.Host, dir string) string {
	const mostLinks = 40
	at, rest := "/", dir
	for links := 0; rest != "" && links < mostLinks; {
		var name string
		name, rest, _ = strings.Cut(rest, "/")
		next := path.Join(at, name)
		if next == "/" {
			at = next
			continue
		}
		target, err := os.Readlink(path.Join(h.Root, next))
		switch {
		case errors.Is(err, unix.EINVAL): // not a symlink
			at = next
			continue
		case err != nil:
			return dir // the directory no longer exists, so neither do its listed files
		case path.IsAbs(target):
			at = "/"
		}
		rest, links = target+"/"+rest, links+1
	}
	if rest != "" {
		return dir
	}
	return at
}
