package rollout

import (
	"context"
	"slices"
)

// This file decides how one host goes through its scrolls (docs/design/lists.md).

// A ScrollState says how one of a host's scrolls stands, as far as that matters to the host's other scrolls.
type ScrollState int

// The states.
const (
	Settled ScrollState = iota // the scroll has nothing more to do, except changes that --no-repeat blocks
	Planned                    // the scroll has a plan with changes
	Waiting                    // the scroll cannot be planned before an earlier one has run
	Refused                    // the host is paused
	Stopped                    // the scroll has failed, was declined, or was interrupted
)

// Scrolls does the work of a Sequence. S is the caller's type for one scroll of one host.
type Scrolls[S any] interface {
	// State returns a scroll's state after its Plan and Apply.
	State(S) ScrollState
	// Plan plans a scroll. earlier has the scrolls that will change the host first. Only those can make it Waiting.
	Plan(ctx context.Context, scroll S, earlier []S)
	// Apply makes a scroll's changes. If mayDiffer, it first plans the scroll again. It shows a plan that differs from the
	// approved one, and asks again unless the run is unattended.
	Apply(ctx context.Context, scroll S, mayDiffer bool)
	// HasBegun reports whether Apply may have changed the host.
	HasBegun(S) bool
}

// A Sequence is the scrolls of one host, in the order in which a run takes them.
type Sequence[S any] struct {
	Work    Scrolls[S]
	Scrolls []S
	IsSaved bool // the plans come from a file, so no scroll is planned anew
}

// InOrder returns the scrolls that an inventory lists for a host, in the order in which a run takes them.
func InOrder[S any](listed []S, isUndo bool) []S {
	ordered := slices.Clone(listed)
	if isUndo {
		slices.Reverse(ordered)
	}
	return ordered
}

// Plan plans the scrolls. A Stopped scroll ends the planning, unless isPreview: no run follows a preview. The later scrolls may
// then wait for the Stopped one, whose changes are unknown.
func (q Sequence[S]) Plan(ctx context.Context, isPreview bool) {
	var earlier []S
	for _, s := range q.Scrolls {
		if ctx.Err() != nil {
			return
		}
		q.Work.Plan(ctx, s, slices.Clip(earlier))
		switch state := q.Work.State(s); {
		case state == Stopped && !isPreview:
			return
		case state == Planned, state == Waiting, state == Stopped:
			earlier = append(earlier, s)
		}
	}
}

// HasWork reports whether Apply has changes to make. A host with a scroll that could not be planned gets no change at all.
func (q Sequence[S]) HasWork() bool {
	if q.has(Stopped, Refused) {
		return false
	}
	for _, s := range q.Scrolls {
		if state := q.Work.State(s); state != Settled {
			return state == Planned || !q.IsSaved
		}
	}
	return false
}

// Apply applies the scrolls in order, until one does not end as Settled.
func (q Sequence[S]) Apply(ctx context.Context) {
	hasChanged := false
	for _, s := range q.Scrolls {
		state := q.Work.State(s)
		mayDiffer := !q.IsSaved && (hasChanged || state == Waiting)
		if ctx.Err() != nil && hasChanged {
			return
		}
		if state == Planned || mayDiffer {
			q.Work.Apply(ctx, s, mayDiffer)
		}
		if q.Work.State(s) != Settled {
			return
		}
		hasChanged = hasChanged || q.Work.HasBegun(s)
	}
}

// Undo calls undo for each scroll that has begun, last first, and reports whether all of them are undone. undo returns false
// if changes stay. The earlier scrolls then stay, too, since those changes may need them.
func (q Sequence[S]) Undo(undo func(S) bool) bool {
	for _, s := range slices.Backward(q.Scrolls) {
		if q.Work.HasBegun(s) && !undo(s) {
			return false
		}
	}
	return true
}

// IsHalfDone reports whether the host keeps the changes of one scroll, and lacks those of a later one. Such a host stays drained.
func (q Sequence[S]) IsHalfDone(keepsChanges func(S) bool) bool {
	first := slices.IndexFunc(q.Scrolls, keepsChanges)
	return first >= 0 && slices.ContainsFunc(q.Scrolls[first+1:], func(s S) bool { return q.Work.State(s) != Settled })
}

func (q Sequence[S]) has(states ...ScrollState) bool {
	return slices.ContainsFunc(q.Scrolls, func(s S) bool { return slices.Contains(states, q.Work.State(s)) })
}
