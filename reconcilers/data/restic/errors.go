package restic

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"syscall"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/system/room"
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
	if slices.Contains(e.Lines, noAnswer) && len(e.Lines) > 1 {
		return noAnswer + " (" + host.ShortenLine(e.Lines[0]) + ")"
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

// restic has these exit codes from 0.17 on. Earlier versions exit 1, so the messages count, too.
const (
	codeNoRepository  = 10
	codeLocked        = 11
	codeWrongPassword = 12
)

func hasCode(err error, code int) bool {
	failed, ok := errors.AsType[*Error](err)
	return ok && failed.Code == code
}

// IsLocked reports whether another restic holds the repository's lock.
func IsLocked(err error) bool {
	return hasCode(err, codeLocked) || says(err, "repository is already locked")
}

// HasWrongPassword reports whether the password opens no key of the repository.
func HasWrongPassword(err error) bool {
	return hasCode(err, codeWrongPassword) || says(err, "wrong password or no key found")
}

// missingConfig matches the storages' words for a missing file or bucket. S3 also says "does not exist" of an unknown key id.
var missingConfig = pattern.Of(`(?i)unable to open config file: .*(no such file|(file|specified (key|bucket|blob|container)|>) does not exist)`)

// IsMissing reports whether the repository does not exist.
func IsMissing(err error) bool {
	failed, ok := errors.AsType[*Error](err)
	return ok && (failed.Code == codeNoRepository || slices.ContainsFunc(failed.Lines, missingConfig().MatchString))
}

// HasForeignConfig reports whether the password opens a key that does not fit the repository's configuration.
func HasForeignConfig(err error) bool { return says(err, "ciphertext verification failed") }

// IsUnreachable reports whether restic lacked a connection or a permission. Such an error says nothing about the data.
func IsUnreachable(err error) bool {
	return says(err, noAnswer, "connection refused", "connection reset", "connection lost", "connection closed", "broken pipe", "i/o timeout", "timed out",
		"no route to host", "is unreachable", "no such host", "dial tcp", "access denied", "permission denied", "unexpected http response",
		"service unavailable", "ssh command exited")
}

// IsDamaged reports whether restic has read the repository, and found it damaged.
func IsDamaged(err error) bool {
	hasVerdict := says(err, "repository contains errors", "loadindex returned errors", "ciphertext verification failed", "invalid data returned")
	return hasVerdict && !IsUnreachable(err) && !MayBeFull(err)
}

// IsRefusedBySFTP reports whether an sftp server has answered "Failure", as it does to a write on a full disk.
func IsRefusedBySFTP(err error) bool { return says(err, "ssh_fx_failure") }

// MayBeFull reports whether some disk may have lacked space.
func MayBeFull(err error) bool {
	if err == nil {
		return false
	}
	return room.IsLacking(err) || saysFull(err.Error()) || IsRefusedBySFTP(err)
}

// IsRepositoryFull reports whether a backup surely lacked space in the repository, and not in restic's cache or temporary files.
func IsRepositoryFull(err error) bool {
	isOfRepository := func(line string) bool { return saysFull(line) && !containsAny(line, CacheDir, "restic-temp-pack") }
	failed, ok := errors.AsType[*Error](err)
	return room.IsLacking(err) || (ok && slices.ContainsFunc(failed.Lines, isOfRepository))
}
