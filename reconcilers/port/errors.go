package port

import (
	"errors"

	"golem/scrolls"
)

// An AttrError is what is wrong with one attribute on this host.
type AttrError struct {
	// Glyph, where set, is the one of several that it is about.
	Glyph *scrolls.Glyph
	// Other, where set, is a glyph that it clashes with.
	Other   *scrolls.Glyph
	Attr    string
	Summary string
	Err     error
}

func (e *AttrError) Error() string { return e.Err.Error() }

func (e *AttrError) Unwrap() error { return e.Err }

// A GoneError says that an undo cannot bring something back, since somebody removed it. The undo has done all
// else. That counts as undone, unless another undo failed: what is gone may come back with that.
type GoneError struct {
	What string // "start web.service"
}

func (e *GoneError) Error() string { return e.What + ": it is not there any more" }

// Retryable says that another try would not find it either.
func (*GoneError) Retryable() bool { return false }

// A StandsError says that what a step removed cannot come back, since what it needs is gone as well. If the step had
// come to its end, it stands.
type StandsError struct{ Err error }

func (e *StandsError) Error() string { return "it can no longer run: " + e.Err.Error() }

func (e *StandsError) Unwrap() error { return e.Err }

// IsGone says whether all that is wrong is that something is gone: not if other errors are joined to that.
func IsGone(err error) bool {
	var gone *GoneError
	return errors.As(err, &gone) && error(gone) == err //nolint:errorlint // the error itself, and no other
}

// An UnavailableError says that some glyphs need something that is not to be had now, like a network. Only their
// leaves go without it.
type UnavailableError struct {
	Keys []scrolls.Key
	Err  error
}

func (e *UnavailableError) Error() string { return e.Err.Error() }

func (e *UnavailableError) Unwrap() error { return e.Err }

// A MismatchError says that a step or its undo ended well, but the host is not as the step says.
type MismatchError struct{ Subject, Difference string }

func (e *MismatchError) Error() string {
	return "read " + e.Subject + " back: the host accepted the change, but " + e.Difference
}

// Hint returns the next step.
func (*MismatchError) Hint() string {
	return "see whether the host supports that, and whether another program changes it back"
}

// A TurnError is an error of one turn of a batch.
type TurnError struct {
	At  int // the turn's place in the batch
	Err error
}

func (e *TurnError) Error() string { return e.Err.Error() }

func (e *TurnError) Unwrap() error { return e.Err }

// TurnAt returns which turn of a batch an error is about: the first, unless a TurnError says so.
func TurnAt(err error) int {
	if own, ok := errors.AsType[*TurnError](err); ok {
		return own.At
	}
	return 0
}

// Sentence makes an error's text one, as a diagnostic's detail is.
func Sentence(err error) string { return scrolls.Sentence(err) }
