package packages

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/port"
)

// A shipment has dpkg's lists of some packages at one moment, by real paths.
type shipment struct {
	// paths has the list of each package, and shippers the packages of each path.
	paths, shippers map[string][]string
	// dirs are the listed paths that have other listed paths in them.
	dirs map[string]bool
	// generated has the unit files that the generators of each package wrote.
	generated map[string][]string
}

// readShipment reads the lists of the packages that dpkg has on the host. It reads those of all if only is nil.
func readShipment(h *host.Host, db *Database, only []string) (*shipment, error) {
	s := &shipment{paths: map[string][]string{}, shippers: map[string][]string{}, dirs: map[string]bool{}, generated: map[string][]string{}}
	packages := db.Packages
	if only != nil {
		packages = map[string]*Package{}
		for _, resource := range only {
			packages[resource] = db.Packages[resource]
		}
	}
	diverted, err := diversions(h)
	if err != nil {
		return nil, err
	}
	realDirs := map[string]string{}
	for resource, p := range packages {
		if p == nil || p.Status == notInstalled {
			continue
		}
		list, err := p.info(h, "list")
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(list) {
			name := strings.TrimSuffix(line, "\n")
			if d, ok := diverted[name]; ok && d.by != p.Name {
				name = d.to
			}
			if !path.IsAbs(name) || name == "/." {
				continue
			}
			dir, base := host.Split(name)
			if realDirs[dir] == "" {
				realDirs[dir] = realDir(h, dir)
				s.dirs[realDirs[dir]] = true
			}
			if realDirs[dir] != dir {
				name = path.Join(realDirs[dir], base)
			}
			s.add(resource, name)
		}
		if s.generated[resource], err = generatedUnits(h, s.paths[resource]); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (s *shipment) add(resource, at string) {
	s.paths[resource], s.shippers[at] = append(s.paths[resource], at), append(s.shippers[at], resource)
}

// generatedUnits returns the unit files that the generators among some paths wrote. By systemd's convention, such a file names
// its generator in its first line.
func generatedUnits(h *host.Host, paths []string) ([]string, error) {
	const dir = "/run/systemd/generator"
	var all []string
	for _, generator := range paths {
		if !strings.HasSuffix(path.Dir(generator), "/systemd/system-generators") {
			continue
		}
		names, err := h.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, name := range slices.Sorted(slices.Values(names)) {
			first, _, _ := strings.Cut(port.ReadSmall(h, path.Join(dir, name)), "\n")
			if systemd.Suffix(name) != "" && strings.HasPrefix(first, "#") && mentions(first, path.Base(generator)) {
				all = append(all, path.Join(dir, name))
			}
		}
	}
	return all, nil
}

// units returns the unit files that a package ships or generates.
func (s *shipment) units(resource string) []string {
	return append(changeset.UnitFiles(s.paths[resource]), s.generated[resource]...)
}

// realDir follows the links in a directory's path, like /lib on a host that has it in /usr.
func realDir(h *host.Host, dir string) string {
	real, err := filepath.EvalSymlinks(filepath.Join(h.Root, dir))
	if err != nil || !host.Beneath(real, h.Root) {
		return dir // it is gone, and so is everything that was listed in it
	}
	return real[len(strings.TrimSuffix(h.Root, "/")):]
}

// has reports whether a package ships a path.
func (s *shipment) has(at string) bool { return len(s.shippers[at]) > 0 }

// byOthers reports whether a package outside a group ships a path.
func (s *shipment) byOthers(at string, group map[string]bool) bool {
	for _, resource := range s.shippers[at] {
		if !group[resource] {
			return true
		}
	}
	return false
}

// A diversion has dpkg put a file in another place, unless the package that made the diversion ships it.
type diversion struct{ to, by string }

func diversions(h *host.Host) (map[string]diversion, error) {
	text, err := readFile(h, diversionsFile)
	all := map[string]diversion{}
	for lines := strings.Split(text, "\n"); len(lines) >= 3; lines = lines[3:] {
		all[lines[0]] = diversion{lines[1], lines[2]}
	}
	return all, err
}
