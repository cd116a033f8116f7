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

// A Diagnostic is evidence about a failure, such as log lines, collected before the rollback.
type Diagnostic struct {
	Kind  string   `json:"kind"` // status, log, stderr
	Of    string   `json:"of"`   // the unit or container, or the command in a few words
	Lines []string `json:"lines"`
}

// A diagnosed is an error that carries evidence, such as a program's output or a unit's status.
// Diagnose returns the message and the evidence separately.
type diagnosed interface {
	error
	Diagnose() (cause string, found []Diagnostic)
}

// Diagnose splits an error into its cause, on one line if possible, and any evidence that it carries.
func Diagnose(err error) (cause string, found []Diagnostic) {
	cause = err.Error()
	var d diagnosed
	if errors.As(err, &d) {
		brief, more := d.Diagnose()
		return strings.Replace(cause, d.Error(), brief, 1), more
	}
	return cause, nil
}

// transientErrors are the system errors that may disappear on a retry, unlike ENOSPC, EACCES or EROFS.
var transientErrors = []error{unix.EAGAIN, unix.EBUSY, unix.EINTR, unix.ETXTBSY, unix.ETIMEDOUT, unix.ESTALE}

// Retryable reports whether a retry may succeed. It calls the error's own Retryable method if there is one.
// Otherwise, only transient system errors are retryable.
func Retryable(err error) bool {
	if err == nil || errors.Is(err, context.Canceled) {
		return false
	}
	var own interface{ Retryable() bool }
	if errors.As(err, &own) {
		return own.Retryable()
	}
	return slices.ContainsFunc(transientErrors, func(one error) bool { return errors.Is(err, one) })
}

// Retryable returns true unless the program does not exist, or the kernel killed it for memory. After such a kill, a second
// attempt could cost a service its life.
func (e *CommandError) Retryable() bool {
	return !errors.Is(e.Err, unix.ENOENT) && !errors.Is(e.Err, exec.ErrNotFound) && !IsKilledForMemory(e.Err)
}

// Diagnose returns a one-line cause, and the end of the program's stderr as evidence.
func (e *CommandError) Diagnose() (cause string, found []Diagnostic) {
	cause = e.Error()
	lines := LastLines(e.Message)
	if e.Message == "" || len(lines) == 0 {
		return cause, nil
	}
	if len(lines) > 1 || IsKilled(e.Err) {
		cause = fmt.Sprintf("run %s: %s", e.program(), e.Err)
	}
	return cause, []Diagnostic{{"stderr", e.Brief(), lines}}
}
