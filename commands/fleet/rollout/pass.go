package rollout

import (
	"context"
	"slices"
	"sync"
)

// passHosts has the methods of Hosts that a pass calls.
type passHosts[H comparable] interface {
	Each(ctx context.Context, hosts []H, mayStart func(H) bool, do func(H))
	WasTried(H) bool
	IsHalted() bool
}

// A pass goes through the batches once, to make changes or to undo them.
type pass[H comparable] struct {
	order       *Order[H]
	hosts       passHosts[H]
	isBackward  bool // a host waits for the hosts that need it, and not for those that it needs
	isBatched   bool
	maxFailures int
	obeysHalt   bool
	pacer       *pacer[H]

	drainer      *Drainer[H] // nil if no host has hooks
	mayDrainLast func(H) bool
	isUndo       bool // the last fit host of a group is never spared
	spared       []H

	mu         sync.Mutex // guards the fields below
	status     map[H]Status
	unfinished []H // the hosts of earlier batches that failed, are paused, or were skipped
	failures   []H // the Failed and Worse hosts so far
	earlier    int // how many of the failures are from earlier batches
	held       Held[H]
}

// run calls work for each Pending host that may start. It returns the hosts that waited for an unfinished host.
func (p *pass[H]) run(ctx context.Context, batches [][]H, statusBefore, work func(H) Status) Held[H] {
	p.status, p.held = map[H]Status{}, Held[H]{}
	for len(batches) > 0 {
		p.earlier = len(p.failures)
		var round []H
		round, batches = p.takeRound(ctx, batches, func(h H) bool { return statusBefore(h) == Pending })
		p.hosts.Each(ctx, round, func(h H) bool {
			status := statusBefore(h)
			p.setStatus(h, status) // a host that could not be planned counts as failed only from here on
			return status == Pending && !slices.Contains(p.spared, h) && p.mayStart(h)
		}, func(h H) { p.setStatus(h, work(h)) })
		for _, h := range filter(round, p.hosts.WasTried) {
			p.pacer.record(h, p.status[h] == Failed)
		}
		p.unfinished = append(p.unfinished, filter(round, func(h H) bool { return p.status[h] != Done && p.status[h] != Worse })...)
	}
	return p.held
}

// takeRound returns the first batch without the hosts that wait for their turn or must serve meanwhile, and the batches that remain.
func (p *pass[H]) takeRound(ctx context.Context, batches [][]H, isPending func(H) bool) (round []H, rest [][]H) {
	batch, rest := batches[0], batches[1:]
	if ctx.Err() != nil {
		return batch, rest
	}
	ready := filter(batch, func(h H) bool { return isPending(h) && p.mayStart(h) })
	if waits := p.pacer.waiting(ready); len(waits) > 0 {
		goesNow := func(h H) bool { return !waits[h] }
		rest = slices.Concat([][]H{filter(batch, func(h H) bool { return waits[h] })}, rest)
		batch, ready = filter(batch, goesNow), filter(ready, goesNow)
	}
	if p.drainer == nil || len(ready) == 0 {
		return batch, rest
	}
	going, isLast := p.drainer.nextRound(ctx, ready, isPending)
	if isLast {
		last := going[0]
		if at := p.lastBatchWithStandIn(last, rest, isPending); at >= 0 {
			going, rest = nil, slices.Insert(slices.Clone(rest), at+1, going)
			batch = filter(batch, func(h H) bool { return h != last })
		} else if !p.isUndo && !p.mayDrainLast(last) {
			p.spared = append(p.spared, last)
		}
	}
	waits := func(h H) bool { return slices.Contains(ready, h) && !slices.Contains(going, h) }
	if waiting := filter(batch, waits); len(waiting) > 0 {
		rest = slices.Concat([][]H{waiting}, rest)
	}
	return filter(batch, func(h H) bool { return !waits(h) }), rest
}

// lastBatchWithStandIn returns the index of the last batch that may mend another host of h's groups and stage, or -1.
func (p *pass[H]) lastBatchWithStandIn(h H, batches [][]H, isPending func(H) bool) int {
	isStandIn := func(other H) bool {
		isPeer := p.order.classOf[other].stage == p.order.classOf[h].stage && p.drainer.sharesGroup(h, other)
		return isPeer && isPending(other) && p.drainer.GoesFirst(other)
	}
	for i, batch := range slices.Backward(batches) {
		if slices.ContainsFunc(batch, isStandIn) {
			return i
		}
	}
	return -1
}

func (p *pass[H]) setStatus(h H, status Status) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status[h] = status
	if status == Failed || status == Worse {
		p.failures = append(p.failures, h)
	}
}

func (p *pass[H]) mayStart(h H) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if awaited := filter(p.unfinished, func(other H) bool { return p.waitsFor(h, other) }); len(awaited) > 0 {
		p.held[h] = awaited
		return false
	}
	if p.pacer.stops(h) || (p.obeysHalt && p.hosts.IsHalted()) {
		return false
	}
	return p.maxFailures < 0 || p.countFailures(h) <= p.maxFailures
}

// waitsFor reports whether h must not start while the other host is unfinished. Hosts that need each other all get their
// changes, but none of them is undone after the undo of another one has failed.
func (p *pass[H]) waitsFor(h, other H) bool {
	if p.isBackward {
		return p.order.Needs(other, h)
	}
	return p.order.Needs(h, other) && !p.order.Needs(other, h)
}

// countFailures returns the number of failures that speak against starting h.
func (p *pass[H]) countFailures(h H) (count int) {
	failures := p.failures
	if p.isBatched {
		failures = failures[:p.earlier]
	}
	for _, failed := range failures {
		if mayBeMended := p.status[failed] == Worse && p.order.Needs(failed, h); !mayBeMended {
			count++
		}
	}
	return count
}
