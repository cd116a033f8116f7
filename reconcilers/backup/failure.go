package backup

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/room"
)

// A failure is an error of one or more whole sentences.
type failure string

func (f failure) Error() string { return string(f) }

func failf(format string, args ...any) error { return failure(fmt.Sprintf(format, args...)) }

// A roomFailure is a failure that keeps its cause, so that the caller can make room and try again.
type roomFailure struct {
	error
	lack *room.Error
}

func (f roomFailure) Unwrap() []error { return []error{f.error, f.lack} }

// causeOf returns an error's text as a part of a sentence. Of a failed program, it quotes the line that explains the failure.
func causeOf(err error) string {
	text := err.Error()
	if failed, ok := errors.AsType[*host.CommandError](err); ok && strings.HasPrefix(text, "run ") && failed.Message != "" {
		text = cmp.Or(host.CauseLine(host.LastLines(failed.Message)), text)
	}
	text = strings.TrimSuffix(strings.Join(strings.Fields(text), " "), ".")
	lacksRoom := room.IsLacking(err) || strings.Contains(strings.ToLower(text), "no space left")
	if lacksRoom && !strings.Contains(text, "is full") {
		return "a disk is full (" + text + ")"
	}
	return text
}
