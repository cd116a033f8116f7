// Package readback checks that an undo has taken effect, before golem reports it (docs/design/undo.md).
//
// Each reconciler's ReadBack observes the things that a step has recorded. A thing that still has the state which the
// undo should have ended fails the undo. Any other state counts as somebody else's write. The engine asks through a [Look].
package readback

import (
	"errors"
	"fmt"
	"strings"

	"golem/reconcilers/port"
)

// The usual ways in which an undo has not taken effect, for port.Reading.Add.
const (
	StillThere   = "is still there"
	StillMissing = "is still missing"
	StillRunning = "is still running"
	StillStopped = "is still stopped"
)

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
