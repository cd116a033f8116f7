package git

import (
	"context"

	"golem/internal/boot"
	"golem/internal/traits"
	"golem/reconcilers/host"
	"golem/reconcilers/internal/claims"
	"golem/state"
)

var _ = traits.Declare(traits.Traits{
	Kind:   &Kind,
	Boot:   boot.Rule{Tree: boot.Refuses, NotBooted: boot.Works},
	Claims: traits.Claims{Files: trackedPaths},
	Path:   traits.Path{Change: traits.WritesTree},
	InTest: traits.AppliesInTest,
})

func trackedPaths(ctx context.Context, h *host.Host, r *state.Record, _ state.Layer) (claims.Set, error) {
	return claims.OfCheckout(ctx, h, r.Resource), nil
}
