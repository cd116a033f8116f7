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
func (e *engine) observeAvailable(ctx context.Context) error {
	snap, err := e.Journal.Snapshot()
	if err != nil {
		return err
	}
	part := plan.Part{Scroll: e.Scroll, Lineage: e.Lineage, Applied: snap.Applied, Choice: e.Choice}
	e.lacking, err = plan.RetryWithoutUnavailable(ctx, part, func(choice *plan.Choice) error {
		e.Choice = choice
		return e.observeOnline(ctx)
	})
	if err == nil && e.plan != nil {
		e.plan.Lack(e.lacking)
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
func (e *engine) observeOnline(ctx context.Context) error {
	err := e.observe(ctx)
	if !e.comesOnline(ctx, err) {
		return err
	}
	defer e.Host.Waiting("for the network: " + oneLine(err))()
	for began := e.Now(); e.comesOnline(ctx, err) && e.Now().Sub(began) < networkTime && e.Host.Wait(ctx, networkPause) == nil; {
		err = e.observe(ctx)
	}
	return cmp.Or(ctx.Err(), err)
}

// comesOnline says whether something failed for want of a network that the host, which is starting, may have soon.
func (e *engine) comesOnline(ctx context.Context, err error) bool {
	return err != nil && host.LacksNetwork(err) && e.Host.Starting(ctx)
}

func oneLine(err error) string {
	cause, _ := diagnose(err)
	first, _, _ := strings.Cut(cause, "\n")
	return first
}

// reportLacking reports the leaves that were left out because something is not to be had.
func (e *engine) reportLacking() {
	for _, leaf := range slices.Sorted(maps.Keys(e.lacking)) {
		e.fail(leaf, e.lacking[leaf])
		e.report.leaf(leaf).Outcome = Skipped
	}
}
