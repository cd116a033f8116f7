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

// An undoError says that a step could not be undone.
type undoError struct {
	step *state.Step
	err  error
}

func (e *undoError) Error() string { return e.head() + e.err.Error() }
func (e *undoError) head() string  { return "undo " + about(e.step) + ": " }
func (e *undoError) Unwrap() error { return e.err }

// Hint says how it goes on, and the way out: what the step did stays then.
func (e *undoError) Hint() string {
	if hint := port.HintOf(e.err); hint != "" {
		return hint
	}
	return fmt.Sprintf("the next run tries again; to leave %[2]s as it is, run: golem state forget %[1]s", keyOfStep(e.step), about(e.step))
}

// about names what a step is about: its glyph, or its resource where several glyphs share that.
func about(s *state.Step) string {
	if reconcilers.Shared(s.Sort) {
		return s.Resource
	}
	return string(keyOfStep(s))
}

// An attemptError says that a failed attempt at a step could not be undone, so that no other attempt follows.
type attemptError struct {
	step    *state.Step
	err     error // why the undo failed
	failure error // why the attempt failed
}

// Error has only one line of a unit's log, since the report shows the log of the attempt.
func (e *attemptError) Error() string {
	cause, found := diagnose(e.err)
	if log, why := whyOf(found); log >= 0 {
		return e.head() + withLine(cause, why)
	}
	return e.head() + e.err.Error()
}

func (e *attemptError) head() string  { return "undo " + about(e.step) + " before trying again: " }
func (e *attemptError) Unwrap() error { return e.err }

// joinUndoFailures returns the failures of a leaf as its text has them. One obstacle often stops the undo of several steps, and
// of the attempt before: it is named once, with all that it stops.
func joinUndoFailures(failures []Failure) (joined []Failure) {
	stopped := map[string][]*undoError{} // by obstacle
	for _, f := range failures {
		if undo := f.undo; undo != nil {
			stopped[undo.err.Error()] = append(stopped[undo.err.Error()], undo)
		}
	}
	for _, f := range failures {
		if attempt, ok := errors.AsType[*attemptError](f.err); ok && stopped[attempt.err.Error()] != nil {
			f.Cause = f.attemptCause
		}
		if undo := f.undo; undo != nil {
			all := stopped[undo.err.Error()]
			if undo != all[0] {
				continue
			}
			f = f.standingFor(all)
		}
		joined = append(joined, f)
	}
	return joined
}

// standingFor returns the failure of the first of some undos with one obstacle as the failure of all.
func (f Failure) standingFor(all []*undoError) Failure {
	var names []string
	for _, undo := range all {
		if name := about(undo.step); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) == 1 {
		return f
	}
	f.Key, f.Cause = "", "undo "+port.AndList(names)+": "+strings.TrimPrefix(f.Cause, all[0].head())
	if port.HintOf(all[0].err) == "" {
		f.Hint = "the next run tries again; to leave them as they are, run for each key: golem state forget KEY"
	}
	return f
}
