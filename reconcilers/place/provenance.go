package place

import (
	"context"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/installed"
	"golem/reconcilers/port"
)

// Provenances returns whose each path was, for all paths that a package or a user has put something at which
// golem itself brought.
func Provenances(w *port.World) map[string]*host.Provenance {
	return port.Remember(w, "provenances", func() map[string]*host.Provenance {
		all := map[string]*host.Provenance{}
		for resource, before := range installed.FilesBefore(w) {
			listed := map[string]bool{}
			for _, f := range before {
				all[f.Path], listed[f.Path] = &host.Provenance{Package: resource, Before: f.Node}, true
			}
			for _, f := range before {
				for _, dir := range host.Ancestors(f.Path) {
					if !listed[dir] && !host.Protected[dir] {
						all[dir] = &host.Provenance{Package: resource, Before: host.Nothing()} // one that was there would be listed
					}
				}
			}
		}
		for _, r := range w.RecordsOf(port.UserSort) {
			for _, p := range installed.Homes().SkeletonFiles(w, r) {
				all[p] = &host.Provenance{User: r.Resource, Before: host.Nothing()}
			}
		}
		return all
	})
}

// Bringer is the record key of the package or user that brought what was found at a path.
func Bringer(p *host.Provenance) string {
	if p.User != "" {
		return host.RecordKey(port.UserSort, p.User)
	}
	return host.RecordKey(port.PackageSort, p.Package)
}

// BringerThere says whether the package with that record key is installed, or the user there with a home that golem
// made, as the run so far leaves it.
func BringerThere(w *port.World, key string) (bool, error) {
	if name, ok := strings.CutPrefix(key, host.RecordKey(port.UserSort, "")); ok {
		return installed.Homes().HasMadeHome(w, name)
	}
	return installed.Has(context.Background(), w, strings.TrimPrefix(key, host.RecordKey(port.PackageSort, "")))
}
