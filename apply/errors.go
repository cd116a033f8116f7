package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A stepError attaches the key of the failed glyph to an error.
type stepError struct {
	key scrolls.Key
	err error
}

func (e *stepError) Error() string { return e.err.Error() }

func (e *stepError) Unwrap() error { return e.err }

// batchError attaches the key of the batch's failed turn to err.
func batchError(turns []*port.Turn, err error) error {
	return &stepError{keyOfTurn(turns[port.TurnAt(err)]), err}
}

func failedKey(err error) scrolls.Key {
	if failed, ok := errors.AsType[*stepError](err); ok {
		return failed.key
	}
	return ""
}

// failedKeyInTurn returns the glyph of the turn that the error names, or else the turn's first glyph.
func failedKeyInTurn(t *port.Turn, failure error) scrolls.Key {
	var about interface{ About() []scrolls.Key }
	if errors.As(failure, &about) && t.Step != nil {
		for _, part := range t.Step.Glyphs {
			if slices.Contains(about.About(), part.Key) {
				return part.Key
			}
		}
	}
	return keyOfTurn(t)
}

// Interrupted reports whether err means that a signal stopped the run.
func Interrupted(err error) bool { return errors.Is(err, context.Canceled) }

// WasInterrupted is the failure message of a leaf that a signal or crash stopped.
const WasInterrupted = "the run was interrupted"

// ErrNotKept ends a leaf because the user reviewed the changes of its live command and rejected them.
var ErrNotKept = errors.New("not kept, so golem undoes it")

func errorMessage(err error) string {
	if Interrupted(err) {
		return WasInterrupted
	}
	return err.Error()
}

// splitDiagnostics splits an error into a short cause and its diagnostics, like program output and logs.
func splitDiagnostics(err error) (string, []host.Diagnostic) {
	found := []host.Diagnostic{}
	if Interrupted(err) {
		return WasInterrupted, found
	}
	if errors.Is(err, ErrNotKept) {
		return ErrNotKept.Error(), found
	}
	cause, more := host.Diagnose(err)
	return cause, append(found, more...)
}

func firstLineOf(err error) string {
	cause, _ := splitDiagnostics(err)
	first, _, _ := strings.Cut(cause, "\n")
	return first
}

// findLogCause returns the index of the first "log" diagnostic and its line that explains the failure, or -1 and "".
func findLogCause(all []host.Diagnostic) (log int, why string) {
	log = slices.IndexFunc(all, func(d host.Diagnostic) bool { return d.Kind == "log" })
	if log >= 0 {
		why = host.CauseLine(all[log].Lines)
	}
	return log, why
}

// logCause returns the log line that explains an error, prefixed with its unit or container, or "".
func logCause(err error) string {
	_, all := splitDiagnostics(err)
	if log, why := findLogCause(all); why != "" {
		return all[log].Of + ": " + why
	}
	return ""
}

func uniqueLines(lines []string) []string {
	var kept []string
	for _, line := range lines {
		if !slices.Contains(kept, line) {
			kept = append(kept, line)
		}
	}
	return kept
}

// A retriesError holds the errors of an operation's first and last attempts. Users need the first error, because
// retrying may itself cause a different one, as with a half-finished migration. Unwrap returns the last error.
type retriesError struct{ first, last error }

const lastAttemptPrefix = "at the last attempt: "

func (e *retriesError) Unwrap() error { return e.last }

func (e *retriesError) Error() string {
	if e.lastIfDifferent() == "" {
		return e.first.Error()
	}
	return e.first.Error() + "\n" + lastAttemptPrefix + e.last.Error()
}

// Diagnose returns the first attempt's cause and diagnostics. A different last error is appended to the cause.
func (e *retriesError) Diagnose() (cause string, found []host.Diagnostic) {
	cause, found = host.Diagnose(e.first)
	last := e.lastIfDifferent()
	if last == "" {
		return cause, found
	}
	if log, _ := findLogCause(found); log < 0 { // with a log, the report already prints the line that explains the failure
		cause = appendLineOnce(cause, host.CauseLine(programOutput(found)))
	}
	return cause + "\n" + lastAttemptPrefix + last, found
}

// numberPattern matches the timestamps, process ids and addresses in which two outputs of the same error differ.
var numberPattern = pattern.Of(`[[:xdigit:]]*\d[[:xdigit:]]*`)

// lastIfDifferent summarizes the last attempt's error, or returns "" if it only repeats the first attempt's.
func (e *retriesError) lastIfDifferent() string {
	firstCause, first := host.Diagnose(e.first)
	lastCause, last := host.Diagnose(e.last)
	plain := func(line string) string { return numberPattern().ReplaceAllString(line, "0") }
	fresh := slices.DeleteFunc(programOutput(last), func(line string) bool {
		return slices.ContainsFunc(programOutput(first), func(old string) bool { return plain(old) == plain(line) })
	})
	line := host.CauseLine(fresh)
	sameCause := firstCause == lastCause || (len(last) > 0 && plain(firstCause) == plain(lastCause))
	if line == "" && sameCause {
		return ""
	}
	return appendLineOnce(lastCause, line)
}

// programOutput returns the lines that a failed program printed. A log also covers earlier starts, so from a log it
// returns only the line that explains the failure.
func programOutput(found []host.Diagnostic) (lines []string) {
	if log, why := findLogCause(found); log >= 0 {
		return []string{why}
	}
	for _, d := range found {
		if d.Kind == "stderr" {
			lines = append(lines, d.Lines...)
		}
	}
	return lines
}

func appendLineOnce(cause, line string) string {
	if strings.Contains(cause, strings.TrimSuffix(strings.TrimPrefix(line, "E: "), ".")) {
		return cause
	}
	return cause + ": " + line
}

// An undoError means that a step could not be undone.
type undoError struct {
	step *state.Step
	err  error
}

func (e *undoError) Error() string  { return e.prefix() + e.err.Error() }
func (e *undoError) prefix() string { return "undo " + stepName(e.step) + ": " }
func (e *undoError) Unwrap() error  { return e.err }

// Hint explains that the next run retries the undo, and how to give it up.
func (e *undoError) Hint() string {
	if hint := phrases.HintOf(e.err); hint != "" {
		return hint
	}
	return fmt.Sprintf("the next run tries again; to leave %[2]s as it is, run: golem state forget %[1]s", keyOfStep(e.step), stepName(e.step))
}

// stepName returns the key of a step's glyph. For a resource that can hold several glyphs, it returns the resource.
func stepName(s *state.Step) string {
	if port.TypeOf(s.Sort).IsShared {
		return s.Resource
	}
	return string(keyOfStep(s))
}

// An attemptUndoError means that a failed attempt could not be undone, so the step is not retried.
type attemptUndoError struct {
	step    *state.Step
	err     error // why the undo failed
	failure error // why the attempt failed
}

// Error quotes at most one line of a unit's log, because the report already shows the failed attempt's log.
func (e *attemptUndoError) Error() string {
	cause, found := splitDiagnostics(e.err)
	if log, why := findLogCause(found); log >= 0 {
		return e.prefix() + appendLineOnce(cause, why)
	}
	return e.prefix() + e.err.Error()
}

func (e *attemptUndoError) prefix() string {
	return "undo " + stepName(e.step) + " before trying again: "
}
func (e *attemptUndoError) Unwrap() error { return e.err }

// joinUndoFailures merges a leaf's undo failures that have the same error. One problem often blocks the undo of several
// steps, and should be printed once.
func joinUndoFailures(failures []Failure) (joined []Failure) {
	stopped := map[string][]*undoError{} // by error message
	for _, f := range failures {
		if undo := f.undoErr; undo != nil {
			stopped[undo.err.Error()] = append(stopped[undo.err.Error()], undo)
		}
	}
	for _, f := range failures {
		if attempt, ok := errors.AsType[*attemptUndoError](f.err); ok && stopped[attempt.err.Error()] != nil {
			f.Cause = f.attemptCause
		}
		if undo := f.undoErr; undo != nil {
			all := stopped[undo.err.Error()]
			if undo != all[0] {
				continue
			}
			f = f.mergeUndoErrors(all)
		}
		joined = append(joined, f)
	}
	return joined
}

// mergeUndoErrors rewrites f, the failure of all[0], so that it names all steps whose undo failed with the same error.
func (f Failure) mergeUndoErrors(all []*undoError) Failure {
	var names []string
	for _, undo := range all {
		if name := stepName(undo.step); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) == 1 {
		return f
	}
	f.Key, f.Cause = "", "undo "+phrases.AndList(names)+": "+strings.TrimPrefix(f.Cause, all[0].prefix())
	if phrases.HintOf(all[0].err) == "" {
		f.Hint = "the next run tries again; to leave them as they are, run for each key: golem state forget KEY"
	}
	return f
}
