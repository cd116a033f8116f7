package host

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// This file collects the questions that golem could not get answered, so that no report says "done" without naming them
// (docs/design/checks.md). The Host records every program that ran out of time or was killed, whatever its caller does with the error.

// A TimeoutError reports that golem ended a program at its time limit.
type TimeoutError struct{ Limit time.Duration }

func (e *TimeoutError) Error() string { return fmt.Sprintf("still running after %s", e.Limit) }

// A UnansweredCall is a run of a program that gave no answer.
type UnansweredCall struct {
	ID      string // the same for each attempt
	Program string // the program's base name
	Brief   string // the command in a few words, without secrets
	Cause   string
}

// A UnansweredLog holds the open questions of one host. The zero value is empty, and a Log is safe for concurrent use.
type UnansweredLog struct {
	mu    sync.Mutex
	calls []UnansweredCall
	notes []string
}

// AddCall records a program that gave no answer.
func (l *UnansweredLog) AddCall(c UnansweredCall) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls = append(l.calls, c)
}

// DropCall forgets the earlier attempts of a call that has now been answered.
func (l *UnansweredLog) DropCall(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls = slices.DeleteFunc(l.calls, func(c UnansweredCall) bool { return c.ID == id })
}

// AddNote records a whole sentence from a caller that knows what the missing answer means.
func (l *UnansweredLog) AddNote(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if note := fmt.Sprintf(format, args...); !slices.Contains(l.notes, note) {
		l.notes = append(l.notes, note)
	}
}

// Take empties the log, and returns its notes and one sentence for each program and cause. It leaves out a call whose program
// and cause stand in one of the notes, or in one of the messages that the user gets anyway.
func (l *UnansweredLog) Take(messages ...string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	sentences := l.notes
	for _, c := range l.calls {
		namesCall := func(text string) bool { return strings.Contains(text, c.Program) && strings.Contains(text, c.Cause) }
		if !slices.ContainsFunc(sentences, namesCall) && !slices.ContainsFunc(messages, namesCall) {
			sentences = append(sentences, fmt.Sprintf("golem got no answer from %s: %s.", c.Brief, c.Cause))
		}
	}
	l.calls, l.notes = nil, nil
	return sentences
}

type undoKey struct{}

// InUndo marks a context as that of an undo, which a missing answer must not hold back.
func InUndo(ctx context.Context) context.Context { return context.WithValue(ctx, undoKey{}, true) }

// IsInUndo reports whether InUndo has marked a context.
func IsInUndo(ctx context.Context) bool { return ctx.Value(undoKey{}) != nil }
