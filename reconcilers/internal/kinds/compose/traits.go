package compose

import (
	"context"
	"slices"

	"golem/internal/boot"
	"golem/internal/traits"
	"golem/reconcilers/host"
	"golem/reconcilers/internal/claims"
	"golem/reconcilers/internal/undo/changeset"
	"golem/state"
)

var _ = traits.Declare(traits.Traits{
	Kind:   &Kind,
	Boot:   boot.Rule{Tree: boot.Refuses, NotBooted: boot.Waits},
	Claims: traits.Claims{Files: projectPaths},
	Path:   traits.Path{Change: traits.NoPath},
	InTest: traits.RunsContainers,
	Images: imageReader{},

	WatchesStarts: true,
})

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
