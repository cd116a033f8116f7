// Package readback checks that an undo has taken effect, before golem reports it (ADR 0211).
//
// Each reconciler is a [Reader]: it observes the things that a step has recorded. A thing that still has the state which the
// undo should have ended fails the undo. Any other state counts as somebody else's write. The engine asks through a [Look].
package readback

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// A Reader is a reconciler that can check an undo. Every reconciler is one.
type Reader interface {
	// ReadBack is called after Undo, and after the Enact of a removal or a rollback. It adds to r each thing that the undo
	// has left unchanged. An error means that a thing could not be read, unless it is a port.MismatchError.
	ReadBack(ctx context.Context, w *port.World, r *Reading) error
}

// A HaltReader is a port.Halter whose Halt does a part of the undo that cannot be read later.
type HaltReader interface {
	// ReadHalted is like ReadBack, and is called after Halt.
	ReadHalted(ctx context.Context, w *port.World, r *Reading) error
}

// A Reading collects the result of reading back one step.
type Reading struct {
	Step *state.Step
	// Turn is nil if Step has been undone. Otherwise Step is itself the undo, and Turn has planned it.
	Turn *port.Turn

	look      *Look
	leftovers []string
	err       error // the first path that could not be read
}

// Sides returns the state that the undo should end and the one that it should bring, given those before and after r.Step.
func Sides[T any](r *Reading, before, after T) (from, to T) {
	if r.Turn == nil {
		return after, before
	}
	return before, after
}

// The usual ways in which an undo has not taken effect, for Reading.Add.
const (
	StillThere   = "is still there"
	StillMissing = "is still missing"
	StillRunning = "is still running"
	StillStopped = "is still stopped"
)

// Add records a thing that the undo has left unchanged, like "web.service" and StillRunning.
func (r *Reading) Add(thing, how string) { r.leftovers = append(r.leftovers, thing+" "+how) }

// Path reads back a path, given its states before and after r.Step.
func (r *Reading) Path(path string, before, after host.Node) { r.PathUnless(path, before, after, nil) }

// PathUnless is Path for an undo whose rules may spare the path. It calls isSpared only if the path is unchanged.
func (r *Reading) PathUnless(path string, before, after host.Node, isSpared func(path string) (bool, error)) {
	from, to := Sides(r, before, after)
	how, err := r.look.readPath(r.Step, path, from, to)
	if how != "" && isSpared != nil {
		var spared bool
		if spared, err = isSpared(path); spared {
			return
		}
	}
	switch {
	case err != nil && r.err == nil:
		r.err = err
	case err == nil && how != "":
		r.Add(host.Quoted(path), how)
	}
}

// A LeftError reports the things that an undo has left unchanged.
type LeftError struct{ leftovers []string }

func (e *LeftError) Error() string {
	const most = 5
	text := strings.Join(e.leftovers[:min(len(e.leftovers), most)], "; ")
	if more := len(e.leftovers) - most; more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	return "read back: " + text
}

// An UnreadError reports that golem cannot tell whether an undo has taken effect.
type UnreadError struct{ Err error }

func (e *UnreadError) Error() string {
	return "read back: cannot tell whether the undo took effect: " + e.Err.Error()
}

func (e *UnreadError) Unwrap() error { return e.Err }

// An IgnoredError wraps the error of a kind that has seen by itself that a program's success had no effect.
type IgnoredError struct{ Err error }

func (e *IgnoredError) Error() string { return e.Err.Error() }

func (e *IgnoredError) Unwrap() error { return e.Err }

// Failed reports whether err means that a change was made without an error, but was not seen to take effect.
func Failed(err error) bool {
	isUnchanged := errors.As(err, new(*LeftError)) || errors.As(err, new(*port.MismatchError)) || errors.As(err, new(*IgnoredError))
	return isUnchanged || errors.As(err, new(*UnreadError))
}
