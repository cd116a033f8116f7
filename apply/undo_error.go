package apply

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/state"
)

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
	if hint := port.HintOf(e.err); hint != "" {
		return hint
	}
	return fmt.Sprintf("the next run tries again; to leave %[2]s as it is, run: golem state forget %[1]s", keyOfStep(e.step), stepName(e.step))
}

// stepName returns the key of a step's glyph, or its resource if several glyphs can share that.
func stepName(s *state.Step) string {
	if reconcilers.Shared(s.Sort) {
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

// Error has only one line of a unit's log, since the report shows the log of the attempt.
func (e *attemptUndoError) Error() string {
	cause, found := diagnose(e.err)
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
		if undo := f.undo; undo != nil {
			stopped[undo.err.Error()] = append(stopped[undo.err.Error()], undo)
		}
	}
	for _, f := range failures {
		if attempt, ok := errors.AsType[*attemptUndoError](f.err); ok && stopped[attempt.err.Error()] != nil {
			f.Cause = f.attemptCause
		}
		if undo := f.undo; undo != nil {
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
	f.Key, f.Cause = "", "undo "+port.AndList(names)+": "+strings.TrimPrefix(f.Cause, all[0].prefix())
	if port.HintOf(all[0].err) == "" {
		f.Hint = "the next run tries again; to leave them as they are, run for each key: golem state forget KEY"
	}
	return f
}
