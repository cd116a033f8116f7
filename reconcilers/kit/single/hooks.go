package single

import (
	"context"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Hooks has the optional parts of a Resource, in the order in which a run calls them. Each field may be unset.
type Hooks[S any] struct {
	// WhyNoTree is set if the kind needs a running host; see port.ResourceType.
	WhyNoTree string
	// NamesPaths is set if Name returns a path. The other methods then get the real path, with the links above it resolved.
	NamesPaths bool

	// LookFor replaces Look, for a kind that needs the glyph or the record to observe its resource.
	LookFor func(ctx context.Context, w *port.World, v View[S]) (S, error)
	// Carry returns the observed state of a managed resource, plus the fields that only the journal's state has, like whether
	// golem started a unit.
	Carry func(now, left S) S
	// Compared returns the fields that count when two states are compared as JSON.
	Compared func(s S) any
	// Resting returns s without the fields that change by themselves. Apply ignores those when it checks the plan.
	Resting func(s S) S
	// Reads returns the real paths from which a part of s comes, if other glyphs may change them; see port.Turn.
	Reads func(w *port.World, s S) []string
	// There reports whether the resource exists. Set it if Show returns a map even for an absent resource.
	There func(v View[S]) bool

	// Settle revises the desired state, given the run's earlier changes. During an apply, planned is its result for the
	// approved plan.
	Settle func(ctx context.Context, w *port.World, v View[S], target Target[S], planned *Target[S]) (Target[S], error)
	// Prepare checks the requirements of a change, and records side effects like new parent directories. It is called after
	// Settle, and only if the host will change.
	Prepare func(ctx context.Context, w *port.World, t *port.Turn, c Change[S]) error
	// Capture stores the bytes that an undo needs in addition to S, before a changing step is journaled.
	Capture func(ctx context.Context, w *port.World, store port.Store, c Change[S]) error
	// Verify returns a port.MismatchError if the host does not match c.To after a change or an undo. Without it, planning a
	// declared resource again must find nothing to do, and after an undo no field that should have changed may have its old value.
	Verify func(ctx context.Context, w *port.World, c Change[S]) error

	// Rank is the position of the resource's removal in the cleanup at the end of a run: one of port's Rank constants.
	Rank int
	// Stays describes the effects that the undo c could not revert, or returns "". whole is true if the undone change had finished.
	Stays func(c Change[S], whole bool) string
	// AfterReboot is that of port.Undoing.
	AfterReboot func(ctx context.Context, w *port.World, store port.Store, s *state.Step) error

	// Adopt and InFile are those of port.Adoption.
	Adopt  func(ctx context.Context, w *port.World, id string) (scrolls.Attrs, error)
	InFile func(ctx context.Context, w *port.World, file string) []string
}

// Type returns the resource type of r's kind, with the parts that its Hooks have. A kind may set further fields in the result.
func (r Reconciler[S]) Type() *port.ResourceType {
	t := &port.ResourceType{
		Name: r.kind.Sort, Reconciler: r, WhyNoTree: r.hooks.WhyNoTree, Verify: r.Verify,
		Undoing:  port.Undoing{Stays: r.Stays, AfterReboot: r.hooks.AfterReboot},
		Found:    port.Found{ShowFound: r.ShowFound, TellFound: r.TellFound},
		Adoption: port.Adoption{InFile: r.hooks.InFile},
	}
	if r.kind.Name != "" {
		t.Kinds = []*port.Kind{r.kind}
	}
	if r.hooks.Rank != 0 {
		t.ByProducts.Rank = func(*port.Turn, []*port.Turn) int { return r.hooks.Rank }
	}
	if r.hooks.Adopt != nil {
		t.Adoption.Adopt = func(ctx context.Context, w *port.World, _, id string) (scrolls.Attrs, error) {
			return r.hooks.Adopt(ctx, w, id)
		}
	}
	return t
}
