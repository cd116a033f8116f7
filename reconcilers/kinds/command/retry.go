package command

import (
	"errors"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/scrolls"
)

// retryIfSafe returns the error of an attempt to run g, and marks it as final unless another attempt is safe. isUndone is true
// if golem undoes this attempt before the next one. A written `retry` overrides that.
func retryIfSafe(g *scrolls.Glyph, isUndone bool, err error) error {
	args := argumentsOf(g.Attrs)
	mayRetry := args.retry || (isUndone && !args.neverRetries)
	if mayRetry || !errors.As(err, new(*host.CommandError)) {
		return err
	}
	return &finalError{err}
}

var resultExists = pattern.Of(`(?i)\b(already exists|exists already|(file|database) exists)\b`)

// errResultExists stands for such words in an output that is hidden.
var errResultExists = errors.New("something exists already")

// saysThatResultExists reports whether a command failed as mkdir and createdb do on a result that is there. Its `undo` would
// delete that result.
func saysThatResultExists(err error) bool {
	failure, isCommands := errors.AsType[*host.CommandError](err)
	return isCommands && (resultExists().MatchString(failure.Message) || errors.Is(failure.Err, errResultExists))
}

// A finalError is the failure of a command that must not run again.
type finalError struct{ error }

func (e *finalError) Unwrap() error { return e.error }

// Retryable returns false.
func (*finalError) Retryable() bool { return false }
