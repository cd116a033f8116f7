package rollout

import (
	"context"
	"slices"
)

// This file keeps one fit host of each group in service (docs/design/rollouts.md).

// A Group is a group of the inventory that has a "before" hook.
type Group[H comparable] struct {
	Name       string
	Hosts      []H  // the hosts that are in the run
	IsComplete bool // the inventory has no other host in the group
}

// Covers reports whether the batch size allows all hosts of a group to be drained at once.
func (b BatchSize) Covers(hosts int) bool { return b.IsSet() && b.sizeFor(hosts) >= hosts }

// Survey inspects the drained hosts, and each group that has a changing host. A run with nothing to do runs no check.
func (d *Drainer[H]) Survey(ctx context.Context, isChanging func(H) bool) {
	isAsked := map[H]bool{}
	for _, g := range d.surveyed {
		if slices.ContainsFunc(g.Hosts, isChanging) {
			for _, h := range g.Hosts {
				isAsked[h] = true
			}
		}
	}
	asked := filter(d.all, func(h H) bool { return isAsked[h] || d.Condition(h).IsDrained })
	d.hosts.Each(ctx, asked, nil, func(h H) { d.inspect(ctx, h) })
}

// GoesFirst reports whether a host is broken or drained, so that the group loses nothing while the host changes.
func (d *Drainer[H]) GoesFirst(h H) bool { return !d.Condition(h).mayServe() }

// LastHost returns the one host on which a group's service depends, according to Survey.
func (d *Drainer[H]) LastHost(g Group[H]) (last H, exists bool) {
	serving := filter(g.Hosts, func(h H) bool { return d.Condition(h).Serves() || d.Condition(h).MayReturn() })
	if len(serving) == 0 {
		serving = filter(g.Hosts, func(h H) bool { return d.Condition(h).HasAnswered && d.Condition(h).mayServe() })
	}
	if len(serving) != 1 {
		return last, false
	}
	return serving[0], true
}

// sharesGroup reports whether one host may serve in place of the other.
func (d *Drainer[H]) sharesGroup(a, b H) bool {
	return slices.ContainsFunc(d.groups, func(g Group[H]) bool { return slices.Contains(g.Hosts, a) && slices.Contains(g.Hosts, b) })
}

// A roundSearch chooses the hosts that are drained together. An approval or an earlier batch may have taken long, so it
// relies on no host that it has not inspected itself.
type roundSearch[H comparable] struct {
	*Drainer[H]
	willRun     func(H) bool
	isInspected map[H]bool
}

// nextRound returns those of the ready hosts that may be drained at once. If each of them is the last fit host of a
// group, it returns the first one, and isLast. ready is not empty.
func (d *Drainer[H]) nextRound(ctx context.Context, ready []H, willRun func(H) bool) (round []H, isLast bool) {
	s := roundSearch[H]{Drainer: d, willRun: willRun, isInspected: map[H]bool{}}
	stays := map[H]bool{}
	for _, g := range d.groups {
		if h, exists := s.chooseHostToStay(ctx, g, ready); exists {
			stays[h] = true
		}
	}
	if retries := filter(ready, func(h H) bool { return d.state(h).awaitsRetry }); len(retries) > 0 {
		return retries, false // no other host is drained until "after" has worked
	}
	if round = filter(ready, func(h H) bool { return !stays[h] }); len(round) > 0 {
		return round, false
	}
	for _, h := range ready {
		if !s.isLast(ctx, h) {
			return []H{h}, false
		}
	}
	return ready[:1], true
}

// chooseHostToStay returns the host that serves while the group's ready hosts are drained. It prefers one that is not ready.
func (s roundSearch[H]) chooseHostToStay(ctx context.Context, g Group[H], ready []H) (stays H, exists bool) {
	inService := filter(ready, func(h H) bool { return slices.Contains(g.Hosts, h) && !s.Condition(h).IsDrained })
	if len(inService) == 0 {
		return stays, false
	}
	others := filter(g.Hosts, func(h H) bool { return !slices.Contains(inService, h) })
	slices.Reverse(inService)
	if stays, exists = s.findServing(ctx, slices.Concat(others, inService)); exists {
		return stays, true
	}
	// No host is known to be fit. One that fails a check may still answer requests.
	return inService[max(0, slices.IndexFunc(inService, func(h H) bool { return s.Condition(h).mayServe() }))], true
}

// isLast reports whether draining a host would leave one of its groups without a fit host.
func (s roundSearch[H]) isLast(ctx context.Context, h H) bool {
	if !s.hosts.HasBefore(h) || !s.Condition(h).mayServe() {
		return false
	}
	return slices.ContainsFunc(s.groups, func(g Group[H]) bool {
		if !g.IsComplete || !slices.Contains(g.Hosts, h) {
			return false
		}
		_, exists := s.findServing(ctx, filter(g.Hosts, func(other H) bool { return other != h }))
		return !exists
	})
}

// findServing returns the first of the hosts that serves. It inspects all of them only if the likeliest one disappoints.
func (s roundSearch[H]) findServing(ctx context.Context, hosts []H) (serving H, exists bool) {
	serves := func(h H) bool { return s.Condition(h).Serves() }
	if i := slices.IndexFunc(hosts, serves); i >= 0 {
		s.inspectOnce(ctx, hosts[i:i+1])
		if serves(hosts[i]) {
			return hosts[i], true
		}
	}
	s.inspectOnce(ctx, hosts)
	// A change on another host, like the database, may have mended a drained host.
	s.restore(ctx, filter(hosts, func(h H) bool { return s.Condition(h).MayReturn() }), s.willRun)
	if i := slices.IndexFunc(hosts, serves); i >= 0 {
		return hosts[i], true
	}
	return serving, false
}

func (s roundSearch[H]) inspectOnce(ctx context.Context, hosts []H) {
	hosts = filter(hosts, func(h H) bool { return !s.isInspected[h] })
	for _, h := range hosts {
		s.isInspected[h] = true
	}
	s.hosts.Each(ctx, hosts, nil, func(h H) { s.inspect(ctx, h) })
}
