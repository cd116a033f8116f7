// Package single keeps resources that one glyph declares as a whole: a user, a network, a
// container, a command. It works out turns, steps and records, so that a kind only says how to
// look at its thing, what a glyph makes of it, and how one state becomes another.
//
// A kind implements Resource (resource.go) and passes it to New. The state type S is all that
// golem knows of the thing: it is observed, recorded, compared and given back. Its zero value
// means that there is no such thing, and two states that are encoded alike are the same.
//
// A run passes through the files in this order: turn.go looks at the thing and asks the resource
// for a Target; judge.go makes a step of that; enact.go carries the step out, or undoes it.
// hooks.go has the optional interfaces of a Resource. Package suite holds every kind to the
// contract of port.Reconciler.
package single

import (
	"context"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Reconciler keeps all resources of one sort. New makes one. It implements
// port.Reconciler; a kind that needs more of that embeds it.
type Reconciler[S any] struct {
	kind *port.Kind
	own  Resource[S]
}

// New makes the reconciler of the things that glyphs of a kind declare. For by-products, which no
// glyph declares, the kind has a sort and no name.
func New[S any](kind *port.Kind, own Resource[S]) Reconciler[S] { return Reconciler[S]{kind, own} }

// Sort implements port.Reconciler.
func (r Reconciler[S]) Sort() string { return r.kind.Sort }

// Kinds implements port.Reconciler.
func (r Reconciler[S]) Kinds() []*port.Kind {
	if r.kind.Name == "" {
		return nil
	}
	return []*port.Kind{r.kind}
}

// Rank implements port.Ranker, for a resource that has a rank.
func (r Reconciler[S]) Rank(*port.Turn, []*port.Turn) int {
	if own, ok := r.own.(Ranker); ok {
		return own.Rank()
	}
	return 0
}

// Adopt implements port.Adopter, for a resource that can be adopted.
func (r Reconciler[S]) Adopt(ctx context.Context, w *port.World, _, id string) (scrolls.Attrs, error) {
	own, ok := r.own.(Adopter)
	if !ok {
		return nil, port.Refuse("golem cannot tell how it is")
	}
	return own.Adopt(ctx, w, id)
}

// InFile implements port.FileAdopter, for a resource that configuration files set up.
func (r Reconciler[S]) InFile(ctx context.Context, w *port.World, file string) []string {
	if own, ok := r.own.(port.FileAdopter); ok {
		return own.InFile(ctx, w, file)
	}
	return nil
}

// Batch implements port.Reconciler: each thing is changed on its own.
func (Reconciler[S]) Batch([]*port.Turn) int { return 1 }

// PlanBatch implements port.Reconciler.
func (Reconciler[S]) PlanBatch(context.Context, *port.World, []*port.Turn) error { return nil }

// Sweep implements port.Reconciler: there are no by-products.
func (Reconciler[S]) Sweep(context.Context, *port.World) ([]*port.Turn, error) { return nil, nil }

// SweepTurn makes the turn that takes away a by-product, and drops it from the ledger. why says
// why it stays where now and to are the same.
func (r Reconciler[S]) SweepTurn(w *port.World, resource string, now, to S, why string) *port.Turn {
	t := &port.Turn{Request: port.Request{Sort: r.kind.Sort, Resource: resource, LastWave: true}, Seen: sight(host.Encode(now)), Leaves: to}
	t.Acts = string(host.Encode(now)) != string(host.Encode(to))
	t.Step = &state.Step{Sort: r.kind.Sort, Resource: resource, Inverse: host.Encode(now), Expect: host.Encode(to)}
	t.Work = &Work[S]{Change: Change[S]{Resource: resource, From: now, To: to}, Target: Target[S]{Reason: why}}
	port.SetLedgerEntry[struct{}](t, w, r.kind.Sort, resource, nil)
	return t
}

// A forecast holds what the run leaves of each thing by now.
type forecast[S any] struct {
	mu    sync.Mutex
	state map[string]S
}

func (r Reconciler[S]) forecast(w *port.World) *forecast[S] {
	return port.Remember(w, "single:"+r.kind.Sort, func() *forecast[S] { return &forecast[S]{state: map[string]S{}} })
}

// Foreseen returns what the run leaves of a thing by now, if that was worked out.
func (r Reconciler[S]) Foreseen(w *port.World, resource string) (S, bool) {
	f := r.forecast(w)
	f.mu.Lock()
	defer f.mu.Unlock()
	s, ok := f.state[resource]
	return s, ok
}

func (r Reconciler[S]) foresee(w *port.World, resource string, s S) {
	f := r.forecast(w)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state[resource] = s
}
