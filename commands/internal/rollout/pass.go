package rollout

import (
	"context"
	"sync"
)

// A pass goes through the batches once, to make changes or to undo them.
type pass[H comparable] struct {
	order       *Order[H]
	hosts       Hosts[H]
	isBackward  bool // a host waits for the hosts that need it, and not for those that it needs
	isBatched   bool
	maxFailures int
	obeysHalt   bool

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
	for _, batch := range batches {
		p.earlier = len(p.failures)
		p.hosts.Each(ctx, batch, func(h H) bool {
			status := statusBefore(h)
			p.setStatus(h, status) // a host that could not be planned counts as failed only from here on
			return status == Pending && p.mayStart(h)
		}, func(h H) { p.setStatus(h, work(h)) })
		p.unfinished = append(p.unfinished, filter(batch, func(h H) bool { return p.status[h] != Done && p.status[h] != Worse })...)
	}
	return p.held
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
	if p.obeysHalt && p.hosts.IsHalted() {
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
