package host

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// A Diagnostic is what was found out about a failure before anything was undone.
type Diagnostic struct {
	Kind  string   `json:"kind"` // status, log, stderr
	Of    string   `json:"of"`   // the unit or container, or the command in a few words
	Lines []string `json:"lines"`
}

// A diagnosed is an error that knows more than its cause: what a program printed, or how a unit
// ended. It returns its text without that, and that on its own.
type diagnosed interface {
	error
	Diagnose() (cause string, found []Diagnostic)
}

// Diagnose returns the cause of an error, in one line wherever that can be, and what was found
// out about it.
func Diagnose(err error) (cause string, found []Diagnostic) {
	cause = err.Error()
	var d diagnosed
	if errors.As(err, &d) {
		brief, more := d.Diagnose()
		return strings.Replace(cause, d.Error(), brief, 1), more
	}
	return cause, nil
}

// passing are the system's errors that go away by themselves. Whatever else the system says of a
// file (no room, no permission, read-only), it will say again.
var passing = []error{unix.EAGAIN, unix.EBUSY, unix.EINTR, unix.ETXTBSY, unix.ETIMEDOUT, unix.ESTALE}

// Retryable says whether trying again may help. An error that has a method Retryable decides that
// itself. Of all others, only the system's passing errors are worth another try.
func Retryable(err error) bool {
	if err == nil || errors.Is(err, context.Canceled) {
		return false
	}
	var own interface{ Retryable() bool }
	if errors.As(err, &own) {
		return own.Retryable()
	}
	return slices.ContainsFunc(passing, func(one error) bool { return errors.Is(err, one) })
}

// Retryable says that a program may succeed the next time, unless there is no such program.
func (e *CommandError) Retryable() bool {
	return !errors.Is(e.Err, unix.ENOENT) && !errors.Is(e.Err, exec.ErrNotFound)
}

// Diagnose returns what the program printed, apart from how it ended.
func (e *CommandError) Diagnose() (cause string, found []Diagnostic) {
	cause = e.Error()
	lines := LastLines(e.Message)
	if e.Message == "" || len(lines) == 0 {
		return cause, nil
	}
	if len(lines) > 1 {
		cause = fmt.Sprintf("run %s: %s", e.Argv[0], e.Err)
	}
	return cause, []Diagnostic{{"stderr", e.Brief(), lines}}
}
