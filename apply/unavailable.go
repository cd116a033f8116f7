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

// observeAvailable looks at the host and makes the plan. Leaves that need something which is not to be had now are
// left out of the run and reported.
func (pl *planner) observeAvailable(ctx context.Context) error {
	snap, err := pl.Journal.Snapshot()
	if err != nil {
		return err
	}
	part := plan.Part{Scroll: pl.Scroll, Lineage: pl.Lineage, Applied: snap.Applied, Choice: pl.Choice}
	pl.lacking, err = plan.RetryWithoutUnavailable(ctx, part, func(choice *plan.Choice) error {
		pl.Choice = choice
		return pl.observeOnline(ctx)
	})
	if err == nil && pl.plan != nil {
		pl.plan.Lack(pl.lacking)
	}
	return err
}

const (
	// networkTime is how long a run waits at most for the network of a host that is starting.
	networkTime  = 5 * time.Minute
	networkPause = 3 * time.Second
)

// observeOnline looks at the host and makes the plan. If that fails for want of a network, and the host is still
// starting, it waits for the network.
func (pl *planner) observeOnline(ctx context.Context) error {
	err := pl.observe(ctx)
	if !comesOnline(ctx, pl.Host, err) {
		return err
	}
	defer pl.Host.Waiting("for the network: " + oneLine(err))()
	for began := pl.Now(); comesOnline(ctx, pl.Host, err) && pl.Now().Sub(began) < networkTime && pl.Host.Wait(ctx, networkPause) == nil; {
		err = pl.observe(ctx)
	}
	return cmp.Or(ctx.Err(), err)
}

// comesOnline says whether something failed for want of a network that the host, which is starting, may have soon.
func comesOnline(ctx context.Context, h *host.Host, err error) bool {
	return err != nil && host.LacksNetwork(err) && h.Starting(ctx)
}

func oneLine(err error) string {
	cause, _ := diagnose(err)
	first, _, _ := strings.Cut(cause, "\n")
	return first
}

// reportLacking reports the leaves that were left out because something is not to be had.
func (e *engine) reportLacking() {
	for _, leaf := range slices.Sorted(maps.Keys(e.lacking)) {
		e.events.leafFailed(e.report, leaf, e.lacking[leaf])
		e.report.leaf(leaf).Outcome = Skipped
	}
}
