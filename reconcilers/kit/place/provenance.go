package place

import (
	"context"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// Provenances returns the origin of each path that came from a package or user that golem itself added.
func Provenances(w *port.World) map[string]*host.Provenance {
	return port.Remember(w, "provenances", func() map[string]*host.Provenance {
		all := map[string]*host.Provenance{}
		for resource, before := range port.FilesBeforePackages(w) {
			listed := map[string]bool{}
			for _, f := range before {
				all[f.Path], listed[f.Path] = &host.Provenance{Package: resource, Before: f.Node}, true
			}
			for _, f := range before {
				for _, dir := range host.Ancestors(f.Path) {
					if !listed[dir] && !host.Protected[dir] {
						all[dir] = &host.Provenance{Package: resource, Before: host.Nothing()} // not in the snapshot from before the install
					}
				}
			}
		}
		for _, r := range w.RecordsOf(port.UserSort) {
			for _, p := range port.Homes().SkeletonFiles(w, r) {
				all[p] = &host.Provenance{User: r.Resource, Before: host.Nothing()}
			}
		}
		return all
	})
}

// Bringer returns the journal key of the package or user account that a path came with, like "package:nginx".
func Bringer(p *host.Provenance) string {
	if p.User != "" {
		return host.RecordKey(port.UserSort, p.User)
	}
	return host.RecordKey(port.PackageSort, p.Package)
}

// BringerThere reports whether, after the changes planned so far, the package with this key is installed, or the user exists
// with a home that golem created.
func BringerThere(w *port.World, key string) (bool, error) {
	if name, ok := strings.CutPrefix(key, host.RecordKey(port.UserSort, "")); ok {
		return port.Homes().HasMadeHome(w, name)
	}
	return port.HasPackage(context.Background(), w, strings.TrimPrefix(key, host.RecordKey(port.PackageSort, "")))
}
