package packages

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/port"
)

// A shipment has the paths that some packages ship at one moment, and the unit files that their generators wrote.
type shipment struct {
	dpkg.Shipment
	generated map[string][]string
}

// readShipment reads the shipment of some packages or, with nil, of all.
func readShipment(h *host.Host, db *dpkg.Database, only []string) (*shipment, error) {
	listed, err := db.ReadShipment(h, only)
	if err != nil {
		return nil, err
	}
	s := &shipment{listed, map[string][]string{}}
	for resource, paths := range s.Paths {
		if s.generated[resource], err = generatedUnits(h, paths); err != nil {
			return nil, err
		}
	}
	return s, nil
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
	return append(changeset.UnitFiles(s.Paths[resource]), s.generated[resource]...)
}
