package restic

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"syscall"

	"golem/reconcilers/host"
)

// An Error is a failed run of restic.
type Error struct {
	Code  int
	Lines []string // restic's messages; never empty
}

func (e *Error) Error() string {
	if at := slices.IndexFunc(e.Lines, saysFull); at >= 0 {
		return "a disk is full (" + host.ShortenLine(e.Lines[at]) + ")"
	}
	return host.ShortenLine(e.Lines[0])
}

// messagesIn returns the lines of restic's standard error as plain text. With --json, some of them are JSON.
func messagesIn(stderr string) (lines []string) {
	for line := range strings.Lines(stderr) {
		var event struct {
			Message, Item string
			Error         json.RawMessage
		}
		if json.Unmarshal([]byte(line), &event) == nil {
			line = cmp.Or(event.Message, event.Item+": "+causeIn(event.Error))
		}
		line = strings.Join(strings.Fields(line), " ")
		for _, prefix := range []string{"Fatal: ", "subprocess ssh: ", "ignoring error for "} {
			line = strings.TrimPrefix(line, prefix)
		}
		if line != "" {
			lines = append(lines, strings.TrimSuffix(line, "."))
		}
	}
	return lines
}

// causeIn reads the error of a JSON event. restic before 0.17 prints Go's error value, which has an errno at best.
func causeIn(value json.RawMessage) string {
	var cause struct {
		Message string
		Err     syscall.Errno
	}
	if json.Unmarshal(value, &cause) == nil && cause.Err != 0 {
		return cause.Err.Error()
	}
	return cmp.Or(cause.Message, "cannot be read")
}

func containsAny(line string, texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(strings.ToLower(line), text) })
}

func saysFull(line string) bool {
	return containsAny(line, "no space left", "quota", "insufficient storage")
}

func says(err error, texts ...string) bool {
	failed, ok := errors.AsType[*Error](err)
	return ok && slices.ContainsFunc(failed.Lines, func(line string) bool { return containsAny(line, texts...) })
}

// IsLocked reports whether another restic holds the repository's lock.
func IsLocked(err error) bool { return says(err, "repository is already locked") }

// IsMissing reports whether the repository does not exist.
func IsMissing(err error) bool { return says(err, "does not exist", "no such file") }

// HasForeignConfig reports whether the password opens a key that does not fit the repository's configuration.
func HasForeignConfig(err error) bool { return says(err, "ciphertext verification failed") }

// MayBeFull reports whether restic lacked space. An sftp server answers only "Failure" to a write on a full disk.
func MayBeFull(err error) bool {
	return err != nil && (saysFull(err.Error()) || says(err, "ssh_fx_failure"))
}
