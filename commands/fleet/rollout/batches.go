package rollout

import "context"

// Batched does one piece of work on each host, with the batches and the limit of failures of a Rollout. It has no plan, no hooks,
// no checks and no undo.
type Batched[H comparable] struct {
	Order       *Order[H]
	Size        BatchSize
	MaxFailures int // as in Rollout
	// EachHost is like Hosts.Each.
	EachHost func(ctx context.Context, hosts []H, mayStart func(H) bool, do func(H))
}

// Run calls work for each host that is not skipped. work returns Done or Failed.
func (b Batched[H]) Run(ctx context.Context, work func(H) Status) {
	p := &pass[H]{order: b.Order, hosts: b, isBatched: b.Size.IsSet(), maxFailures: b.MaxFailures, pacer: newPacer(b.Order, Pace{})}
	p.run(ctx, b.Order.Batches(b.Size, func(H) bool { return true }), func(H) Status { return Pending }, work)
}

// Each calls b.EachHost.
func (b Batched[H]) Each(ctx context.Context, hosts []H, mayStart func(H) bool, do func(H)) {
	b.EachHost(ctx, hosts, mayStart, do)
}

// WasTried returns false, since no host goes ahead of its group.
func (Batched[H]) WasTried(H) bool { return false }

// IsHalted returns false, since no hook can fail.
func (Batched[H]) IsHalted() bool { return false }
