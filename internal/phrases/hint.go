package phrases

import "errors"

// A HintedError is an error with advice on how the user can fix it.
type HintedError struct{ Message, Next string }

// WithHint returns an error with the given message, and with advice on how to fix it.
func WithHint(message, hint string) *HintedError { return &HintedError{Message: message, Next: hint} }

func (e *HintedError) Error() string { return e.Message }

// Hint returns advice for the user.
func (e *HintedError) Hint() string { return e.Next }

// WrapWithHint returns err with a hint, which takes the place of any hint that err has. errors.Is and errors.As still find err.
func WrapWithHint(err error, hint string) error { return &hintedCause{err, hint} }

type hintedCause struct {
	error
	hint string
}

func (e *hintedCause) Unwrap() error { return e.error }

func (e *hintedCause) Hint() string { return e.hint }

// HintOf returns the hint of the first error in err's tree that has a Hint method; "" if there is none.
func HintOf(err error) string {
	if hinted, ok := errors.AsType[interface {
		error
		Hint() string
	}](err); ok {
		return hinted.Hint()
	}
	return ""
}
