package archives

import (
	"context"
	"path"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/claims"
	"golem/reconcilers/port"
	"golem/state"
)

func init() { claims.Register(Kind.Name, claims.Rule{Files: unpackedPaths}) }

// unpackedPaths claims the files, links and directories that an archive has unpacked.
func unpackedPaths(_ context.Context, _ *host.Host, r *state.Record, l state.Layer) (claims.Set, error) {
	held, err := port.ReadHeld(l)
	if err != nil {
		return nil, err
	}
	all := claims.Set{}
	for _, e := range held.Entries {
		all.Add(path.Join(r.Resource, string(e.Path)), claims.OfUnpacked(e.Type))
	}
	return all, nil
}
