package single

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"golem/reconcilers/port"
	"golem/state"
)

// Verify is a part of the port.ResourceType. A declared resource must need no further change, so that the next plan is empty.
// ReadBack checks a removal.
func (r Reconciler[S]) Verify(ctx context.Context, w *port.World, turns []*port.Turn) (failed int, err error) {
	for i, t := range turns {
		k, ok := t.Work.(*Work[S])
		hasDefiniteResult := ok && !k.Target.Volatile && !k.Target.Unsure
		isDeclaredChange := t.Acts && len(t.Set) > 0
		if isDeclaredChange && hasDefiniteResult && t.Step.Stays == "" {
			if err := r.verify(ctx, w, t, k.Change); err != nil {
				return i, err
			}
		}
	}
	return -1, nil
}

func (r Reconciler[S]) verify(ctx context.Context, w *port.World, t *port.Turn, c Change[S]) error {
	defer w.Forget()
	if r.hooks.Verify != nil {
		return r.hooks.Verify(ctx, w, c)
	}
	if len(t.Set) == 0 {
		return r.verifyRemoval(ctx, w, t, c)
	}
	again, err := r.Turn(ctx, w, port.Request{
		Lineage: t.Lineage, Leaf: t.Leaf, Sort: t.Sort, Resource: t.Resource, Record: t.Step.After, Set: t.Set, NoDiff: true,
	})
	if err != nil || !again.Acts {
		return err
	}
	cause := again.Changes[0].Cause
	return &port.MismatchError{Subject: string(c.Glyph.Key), Difference: "it still needs a change: " + cmp.Or(cause, "it is not as declared")}
}

// verifyRemoval accepts a resource that looks unchanged if its removal has no more work. A removal may change only things
// outside the resource's state, like the keys in a user's former home.
func (r Reconciler[S]) verifyRemoval(ctx context.Context, w *port.World, t *port.Turn, c Change[S]) error {
	failure := r.verifyReverse(ctx, w, c, t.Record)
	if mismatch, ok := errors.AsType[*port.MismatchError](failure); !ok || mismatch.Difference != unchanged {
		return failure
	}
	request := t.Request
	request.Planned, request.NoDiff = nil, true
	again, err := r.Turn(ctx, w, request)
	if err != nil || !again.Acts {
		return err
	}
	return failure
}

const unchanged = "it is unchanged"

// verifyUndo checks the host after Undo.
func (r Reconciler[S]) verifyUndo(ctx context.Context, w *port.World, s *state.Step) error {
	c, acts, err := r.Inverse(s)
	if err != nil || !acts || r.Stays(s, true) != "" {
		return err
	}
	defer w.Forget()
	if r.hooks.Verify != nil {
		return r.hooks.Verify(ctx, w, c)
	}
	return r.verifyReverse(ctx, w, c, s.Before)
}

// verifyReverse fails if a removal or an undo should have changed a field, but the field still has its old value.
// Any other value is accepted: somebody else set it, and Enact preserves such changes.
func (r Reconciler[S]) verifyReverse(ctx context.Context, w *port.World, c Change[S], record *state.Record) error {
	if c.Glyph == nil {
		return nil // an undeclared resource, like a pulled image, may stay because others use it
	}
	req := port.Request{Sort: r.kind.Sort, Resource: c.Resource, Record: record}
	req.Set = append(req.Set, c.Glyph)
	v, err := r.view(ctx, w, req)
	if err != nil {
		return err
	}
	from, to, now := r.own.Show(c.From), r.own.Show(c.To), r.own.Show(v.Now)
	mismatch := func(difference string) error {
		return &port.MismatchError{Subject: string(c.Glyph.Key), Difference: difference}
	}
	switch {
	case from != nil && to == nil && now != nil:
		return mismatch("it is still there")
	case from == nil && to != nil && now == nil:
		return mismatch("it is still gone")
	}
	for _, name := range slices.Sorted(maps.Keys(to)) {
		if was, had := from[name]; had && !reflect.DeepEqual(was, to[name]) && reflect.DeepEqual(was, now[name]) {
			return mismatch(fmt.Sprintf("its %q did not change back", name))
		}
	}
	if r.sight(v.Now) == r.sight(c.From) { // Show omits some fields
		return mismatch(unchanged)
	}
	return nil
}
