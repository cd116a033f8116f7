package single

import (
	"context"

	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
	"golem/scrolls"
)

// This file has the hooks of a Resource: optional interfaces that Reconciler finds by type assertion, in the order in
// which a run calls them. A Resource may also be a port.TreeRefuser, a port.FileAdopter or a port.RebootRecoverer.
// A kind asserts each hook that it implements, as port/hooks.go describes:
//
//	var _ single.Preparer[State] = names{}

// A PathNamer is a Resource whose Name is a path. Its other methods get the real path, with the links above it resolved.
type PathNamer interface {
	// NamesPaths only marks the type.
	NamesPaths()
}

// A ViewLooker needs the glyph or the record to observe its resource. LookFor is called in place of Look.
type ViewLooker[S any] interface {
	LookFor(ctx context.Context, w *port.World, v View[S]) (S, error)
}

// A Carrier is a Resource whose state has fields that only the journal knows, like whether golem started a unit. It is
// called each time golem observes a resource that it already manages.
type Carrier[S any] interface {
	// Carry returns the observed state (the first argument), plus the fields that only the journal's state (the second) has.
	Carry(now, left S) S
}

// A Comparer has fields in S that must be ignored when two states are compared.
type Comparer[S any] interface {
	// Compared returns the fields that count. They are compared as JSON.
	Compared(s S) any
}

// A Stabilizer has fields that change by themselves. Apply ignores them when it checks that the host still matches the plan.
type Stabilizer[S any] interface {
	// Resting returns s without the fields that change by themselves.
	Resting(s S) S
}

// A PresenceReporter reports whether its resource exists, so that the plan can show that golem takes it over.
// Implement it if Show returns a non-nil map even for an absent resource.
type PresenceReporter[S any] interface {
	There(v View[S]) bool
}

// A Replanner has a desired state that depends on earlier changes. Prepare calls it first, in execution order.
type Replanner[S any] interface {
	// Settle revises the desired state, given the run's earlier changes. During an apply, its last argument is the result
	// that it returned for the approved plan.
	Settle(w *port.World, v View[S], target Target[S], planned *Target[S]) (Target[S], error)
}

// A Preparer checks the requirements of a change, and records side effects like new parent directories.
// It is called after Settle, and only if the host will change.
type Preparer[S any] interface {
	Prepare(w *port.World, t *port.Turn, c Change[S]) error
}

// A Capturer stores bytes that an undo needs in addition to S. It is called before a changing step is journaled.
type Capturer[S any] interface {
	Capture(ctx context.Context, w *port.World, store port.Store, c Change[S]) error
}

// A Verifier replaces the default check of the host after a change or an undo. By default, planning a declared
// resource again must find nothing to do. After a removal or an undo, no field that should have changed may have its
// old value.
type Verifier[S any] interface {
	// Verify returns a port.MismatchError if the host does not match c.To.
	Verify(ctx context.Context, w *port.World, c Change[S]) error
}

// A Ranker orders the removal of its resources in the cleanup at the end of a run.
type Ranker interface {
	// Rank returns one of port's Rank constants.
	Rank() int
}

// A Stayer has changes that cannot always be undone in full. It is called after an undo.
type Stayer[S any] interface {
	// Stays describes the effects that the undo c could not revert, or returns "". The flag is true if the undone change
	// had run to completion.
	Stays(c Change[S], whole bool) string
}

// An Adopter can declare a resource that exists already. `golem adopt` calls it: see port.Adopter.
type Adopter interface {
	Adopt(ctx context.Context, w *port.World, id string) (scrolls.Attrs, error)
}

// Reconciler implements these optional interfaces by forwarding the calls to its Resource.
var (
	_ port.TreeRefuser     = Reconciler[any]{}
	_ port.RebootRecoverer = Reconciler[any]{}
	_ port.Ranker          = Reconciler[any]{}
	_ port.Stayer          = Reconciler[any]{}
	_ port.FoundRedactor   = Reconciler[any]{}
	_ port.Teller          = Reconciler[any]{}
	_ port.Adopter         = Reconciler[any]{}
	_ port.FileAdopter     = Reconciler[any]{}

	_ port.Verifier = Reconciler[any]{}

	_ port.Sight = sight("")

	_ readback.Reader = Reconciler[any]{}
)
