package scripts

import (
	"context"
	"math"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/uses"
)

// UsesOf returns, for each listed package, the units, jobs and processes that use a file which it ships or generated.
// The last argument holds all packages that will be gone after the run, including the listed ones.
func UsesOf(ctx context.Context, w *port.World, db *dpkg.Database, asked []string, going map[string]bool) (map[string][]uses.Use, error) {
	s, err := once(w, "survey for uses", func() (*survey, error) { return view{ctx, w, db}.survey(nil) })
	if err != nil {
		return nil, err
	}
	files, since := map[string][]string{}, int64(math.MaxInt64)
	for _, resource := range asked {
		if db.State(resource).Installed() {
			files[resource], since = s.ownPaths(resource, going), min(since, s.arrival(resource))
		}
	}
	if len(files) == 0 {
		return nil, nil
	}
	goes := map[string]bool{}
	for resource := range going {
		for _, at := range s.ownPaths(resource, going) {
			goes[at] = true
		}
	}
	written := s.writtenByScripts()
	return uses.OfPackages(w, files, uses.Going{
		Since: since,
		Has:   func(at string) bool { return goes[at] || written[at] },
		// Unit drop-ins still count, because systemd keeps reading them.
		IsUnread: func(at string) bool { return host.Beneath(at, "/etc") && !host.HoldsUnits(at) && isUnder(at, goes) },
	}), nil
}

// ownPaths lists the paths that a package ships or created, and that no package which stays ships.
func (s *survey) ownPaths(resource string, going map[string]bool) []string {
	paths := slices.Clone(s.shipped.Paths[resource])
	if h := s.histories[resource]; h != nil {
		for _, p := range pathsOf(h.Layers) {
			if p.Made() {
				paths = append(paths, string(p.Path))
			}
		}
	}
	return slices.DeleteFunc(paths, func(at string) bool { return host.Protected[at] || s.shipped.ByOthers(at, going) })
}

// arrival returns when golem installed a package, or else when dpkg last did.
func (s *survey) arrival(resource string) int64 {
	if h := s.histories[resource]; h.isOrigin() {
		return beganOf(h.Layers)
	}
	return s.installTime(resource)
}

// writtenByScripts returns the files in /etc that are unchanged since a package's script wrote them. If such a file
// refers to another package's files, that does not count as a use: a real need would be declared as a dependency.
func (s *survey) writtenByScripts() map[string]bool {
	written := map[string]bool{}
	for _, h := range s.histories {
		for _, p := range pathsOf(h.Layers) {
			at := string(p.Path)
			isConfigFile := p.After.Type == host.File && host.Beneath(at, "/etc") && !host.HoldsNames(at)
			if !isConfigFile || written[at] {
				continue
			}
			now, err := s.w.Host.Observe(s.w.Dirs, at, 0)
			written[at] = err == nil && now.SameContent(p.After) // an unreadable file may have been edited
		}
	}
	return written
}
