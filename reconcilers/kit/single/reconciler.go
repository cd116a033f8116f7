// Package single implements port.Reconciler for resources that one glyph declares as a whole: a user, a network, a
// container, a command. It builds the plan and journal entries. A kind only has to observe its resource, compute the
// desired state, and change one state into another.
//
// A kind implements Resource (resource.go) and passes it to New. The type parameter S is the resource's state, which
// golem observes, records, compares and restores. Its zero value means that the resource does not exist. Two states are
// equal if their JSON is equal.
//
// A run uses the files in this order: turn.go observes the resource and asks the kind for a Target; judge.go builds the
// step; enact.go applies or undoes it; verify.go checks the result.
// hooks.go has the optional parts of a Resource, and its port.ResourceType.
package single

import (
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// A Reconciler implements port.Reconciler for one Resource. Create it with New.
// A kind can embed it to add or override methods.
type Reconciler[S any] struct {
	kind  *port.Kind
	own   Resource[S]
	hooks Hooks[S]
}

// New returns the reconciler for a kind. For resources that no glyph declares, like pulled images, pass a kind that
// has its Sort field set and no Name.
func New[S any](kind *port.Kind, own Resource[S]) Reconciler[S] {
	return Reconciler[S]{kind, own, own.Hooks()}
}

// SweepTurn plans the removal of a resource that no glyph declares, given its current and target states. If the two
// are equal, the resource is only dropped from the journal, and the last argument explains why it stays on the host.
func (r Reconciler[S]) SweepTurn(w *port.World, resource string, now, to S, why string) *port.Turn {
	t := &port.Turn{Request: port.Request{Sort: r.kind.Sort, Resource: resource, LastWave: true}, Seen: sight(host.Encode(now)), Leaves: to}
	t.Acts = string(host.Encode(now)) != string(host.Encode(to))
	t.Step = &state.Step{Sort: r.kind.Sort, Resource: resource, Inverse: host.Encode(now), Expect: host.Encode(to)}
	t.Work = &Work[S]{Change: Change[S]{Resource: resource, From: now, To: to}, Target: Target[S]{Reason: why}}
	port.SetLedgerEntry[struct{}](t, w, r.kind.Sort, resource, nil)
	return t
}

// A forecast holds each resource's predicted state after the changes planned so far.
type forecast[S any] struct {
	mu    sync.Mutex
	state map[string]S
}

func (r Reconciler[S]) forecast(w *port.World) *forecast[S] {
	return port.Remember(w, "single:"+r.kind.Sort, func() *forecast[S] { return &forecast[S]{state: map[string]S{}} })
}

// Foreseen returns a resource's predicted state, or false if the plan so far does not change the resource.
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
