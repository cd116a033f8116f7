package apply

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"golem/plan"
	"golem/reconcilers/host"
)

// planAvailable makes the plan, and leaves out the leaves that need something that is unavailable now, like a download.
func (pl *planner) planAvailable(ctx context.Context) error {
	snap, err := pl.Journal.Snapshot()
	if err != nil {
		return err
	}
	part := plan.Part{Scroll: pl.Scroll, Lineage: pl.Lineage, Applied: snap.Applied, Choice: pl.Choice}
	pl.excluded, err = plan.RetryWithoutUnavailable(ctx, part, func(choice *plan.Choice) error {
		pl.Choice = choice
		return pl.planWhenOnline(ctx)
	})
	if err == nil && pl.plan != nil {
		pl.plan.Lack(pl.excluded)
	}
	return err
}

const (
	// networkTimeout limits how long a run waits for the network of a booting host.
	networkTimeout    = 5 * time.Minute
	networkRetryDelay = 3 * time.Second
)

// planWhenOnline makes the plan. If that fails because a booting host has no network yet, it waits and tries again.
func (pl *planner) planWhenOnline(ctx context.Context) error {
	err := pl.planOnce(ctx)
	if !shouldAwaitNetwork(ctx, pl.Host, err) {
		return err
	}
	defer pl.Host.Waiting("for the network: " + firstLineOf(err))()
	for began := pl.Now(); shouldAwaitNetwork(ctx, pl.Host, err) && pl.Now().Sub(began) < networkTimeout && pl.Host.Wait(ctx, networkRetryDelay) == nil; {
		err = pl.planOnce(ctx)
	}
	return cmp.Or(ctx.Err(), err)
}

// shouldAwaitNetwork reports whether err is a network error on a host that is still booting.
func shouldAwaitNetwork(ctx context.Context, h *host.Host, err error) bool {
	return err != nil && host.LacksNetwork(err) && h.Starting(ctx)
}

func firstLineOf(err error) string {
	cause, _ := diagnose(err)
	first, _, _ := strings.Cut(cause, "\n")
	return first
}

// reportExcluded reports the leaves that were left out of the plan as skipped.
func (e *engine) reportExcluded() {
	for _, leaf := range slices.Sorted(maps.Keys(e.excluded)) {
		e.events.leafFailed(e.report, leaf, e.excluded[leaf])
		e.report.leaf(leaf).Outcome = Skipped
	}
}
