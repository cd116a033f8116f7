package command

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/internal/phrases"
	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

// An ExitCode is golem's exit status. Returned as an error, it ends golem without a message.
type ExitCode int

// The exit codes, as docs/commands.md lists them.
const (
	ExitOK          ExitCode = 0
	ExitFailure     ExitCode = 1 // nothing was changed
	ExitChanges     ExitCode = 2 // plan --detailed-exitcode found changes
	ExitPartial     ExitCode = 3
	ExitLocked      ExitCode = 4
	ExitStale       ExitCode = 5
	ExitInterrupted ExitCode = 130
)

func (e ExitCode) Error() string { return fmt.Sprintf("exit %d", int(e)) }

// ExitCodeOf returns the exit code for an error that is not an ExitCode itself.
func ExitCodeOf(err error) ExitCode {
	switch {
	case errors.As(err, new(*apply.TouchedError)):
		return ExitPartial
	case errors.As(err, new(*state.LockedError)), errors.As(err, new(PausedError)):
		return ExitLocked
	case errors.As(err, new(*plan.StaleError)):
		return ExitStale
	case errors.Is(err, context.Canceled):
		return ExitInterrupted
	}
	return ExitFailure
}

// A UsageError reports an invalid command line.
type UsageError struct{ Command, Message string }

func (e *UsageError) Error() string { return e.Message }

// Hint points to the command's help.
func (e *UsageError) Hint() string {
	if e.Command == "golem" {
		return "golem help --all lists what there is"
	}
	return e.Command + " --help lists what there is"
}

// Usagef returns a UsageError for c.
func Usagef(c *cli.Command, format string, args ...any) *UsageError {
	name := c.FullName()
	message := fmt.Sprintf(format, args...)
	if name != "golem" {
		message = strings.TrimPrefix(name, "golem ") + ": " + message
	}
	return &UsageError{Command: name, Message: message}
}

// Usagef returns a UsageError for the running command.
func (env *Env) Usagef(format string, args ...any) error { return Usagef(env.parsed, format, args...) }

// A PausedError ends a run on a paused host.
type PausedError struct{ *plan.Pause }

func (e PausedError) Error() string {
	return "nothing was changed, because " + plan.Printable(e.Sentence())
}

// Hint says how to get past the pause.
func (PausedError) Hint() string { return `golem resume ends the pause; a typed "yes" passes it once` }

// DidYouMean prefixes hint with "did you mean X?" if a known word X closely resembles the given word.
func DidYouMean(given string, known []string, hint string) string {
	if like := scrolls.Likeliest(given, known); like != "" {
		return fmt.Sprintf("did you mean %s? %s", like, hint)
	}
	return hint
}

// CheckLineageExists returns an error if name is set and the journal has no scroll of that name.
func CheckLineageExists(verb, name string, snap *state.Snapshot) error {
	if name == "" || snap.Lineages[name] != nil {
		return nil
	}
	return unknownLineageError(fmt.Sprintf("%s: there is no scroll named %q here", verb, name), name, snap)
}

// NeverAppliedError reports that a command needs a scroll that was never applied on this host.
func NeverAppliedError(command, name string, snap *state.Snapshot) error {
	return unknownLineageError(fmt.Sprintf("%s: nothing was ever applied under the name %q here", command, name), name, snap)
}

func unknownLineageError(message, name string, snap *state.Snapshot) error {
	return phrases.WithHint(message, DidYouMean(name, slices.Collect(maps.Keys(snap.Lineages)), "golem history lists the names there are"))
}
