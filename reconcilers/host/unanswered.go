package host

import (
	"errors"
	"path/filepath"
	"strings"
)

// recordAnswer keeps Host.Unanswered up to date after a command. An exit code is an answer.
func (h *Host) recordAnswer(c Command, err error) {
	id := strings.Join(c.Argv, "\x00")
	failed, hasRun := errors.AsType[*CommandError](err)
	switch {
	case hasRun && (IsKilled(err) || errors.As(err, new(*TimeoutError))):
		h.Unanswered.AddCall(UnansweredCall{ID: id, Program: filepath.Base(failed.program()), Brief: h.briefWithoutSecrets(c), Cause: failed.Err.Error()})
	case hasRun || err == nil:
		h.Unanswered.DropCall(id)
	}
}

// briefWithoutSecrets redacts the arguments before Brief shortens them, since half a secret could not be recognised.
func (h *Host) briefWithoutSecrets(c Command) string {
	shown := Command{Secret: c.Secret}
	for _, word := range c.Argv {
		shown.Argv = append(shown.Argv, h.Secrets.Redact(word))
	}
	return shown.Brief()
}
