package archive

import (
	"context"
	"encoding/json"
	"path"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/claims"
	"golem/state"
)

var traits = port.Traits{
	Boot:   port.BootRule{Tree: port.Works, NotBooted: port.Works},
	Claims: port.Claims{Files: unpackedPaths},
	Path:   port.PathTraits{Change: port.WritesTree, Changed: changedPaths},
	InTest: port.AppliesInTest,
}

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

// changedPaths lists the paths that a step unpacks or removes. They are unknown while the archive is not downloaded.
func changedPaths(s *state.Step) (paths []string, isKnown bool) {
	var expected struct {
		Paths []struct {
			Path host.Bytes `json:"path"`
		} `json:"paths"`
	}
	if json.Unmarshal(s.Expect, &expected) != nil {
		return nil, false
	}
	for _, changed := range expected.Paths {
		paths = append(paths, string(changed.Path))
	}
	return paths, len(paths) > 0
}
