package compose

import (
	"context"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/claims"
	"golem/reconcilers/undo/changeset"
	"golem/state"
)

var traits = port.Traits{
	Boot:   port.BootRule{Tree: port.Refuses, NotBooted: port.Waits},
	Claims: port.Claims{Files: projectPaths},
	Path:   port.PathTraits{Change: port.NoPath},
	InTest: port.RunsContainers,
	Images: imageReader{},

	WatchesStarts: true,
}

// projectPaths claims the files that golem keeps for a project. A file in a writable mount has only its first content from golem.
func projectPaths(_ context.Context, _ *host.Host, r *state.Record, _ state.Layer) (claims.Set, error) {
	_, left, err := readRecord(r)
	var writable []string
	for _, s := range left.Services {
		writable = slices.Concat(writable, s.Writes)
	}
	all := claims.Set{}
	for _, f := range left.Files {
		if file := string(f.Path); !changeset.Within(file, writable...) {
			all.Add(file, claims.OfUnpacked(f.Written.Type))
		}
	}
	return all, err
}
