package git

import (
	"context"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/claims"
	"golem/state"
)

func init() { claims.Register(Kind.Name, claims.Rule{Files: trackedPaths}) }

func trackedPaths(ctx context.Context, h *host.Host, r *state.Record, _ state.Layer) (claims.Set, error) {
	return claims.OfCheckout(ctx, h, r.Resource), nil
}
