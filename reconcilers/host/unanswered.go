package host

import (
	"errors"
	"path/filepath"
	"strings"

	"golem/internal/kills"
	"golem/internal/unanswered"
)

// recordAnswer keeps Host.Unanswered up to date after a command. An exit code is an answer.
func (h *Host) recordAnswer(c Command, err error) {
	id := strings.Join(c.Argv, "\x00")
	failed, hasRun := errors.AsType[*CommandError](err)
	switch {
	case hasRun && (kills.Is(err) || errors.As(err, new(*unanswered.TimeoutError))):
		h.Unanswered.AddCall(unanswered.Call{ID: id, Program: filepath.Base(failed.program()), Brief: h.briefWithoutSecrets(c), Cause: failed.Err.Error()})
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
