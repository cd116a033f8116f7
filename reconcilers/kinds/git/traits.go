package git

import (
	"context"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/claims"
	"golem/state"
)

var traits = port.Traits{
	Boot:   port.BootRule{Tree: port.Refuses, NotBooted: port.Works},
	Claims: port.Claims{Files: trackedPaths},
	Path:   port.PathTraits{Change: port.WritesTree},
	InTest: port.AppliesInTest,
}

func trackedPaths(ctx context.Context, h *host.Host, r *state.Record, _ state.Layer) (claims.Set, error) {
	return claims.OfCheckout(ctx, h, r.Resource), nil
}
