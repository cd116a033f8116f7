package apply

import (
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/scrolls/pattern"
)

// A retriesError holds the errors of the first and the last attempt. Users need the first, because retrying may have
// caused the last, as with a half-finished migration. Unwrap returns the last.
type retriesError struct{ first, last error }

const lastAttemptPrefix = "at the last attempt: "

func (e *retriesError) Unwrap() error { return e.last }

func (e *retriesError) Error() string {
	if e.lastIfDifferent() == "" {
		return e.first.Error()
	}
	return e.first.Error() + "\n" + lastAttemptPrefix + e.last.Error()
}

// Diagnose returns the diagnostics of the first attempt. The cause also has the last error, if that differs.
func (e *retriesError) Diagnose() (cause string, found []host.Diagnostic) {
	cause, found = host.Diagnose(e.first)
	last := e.lastIfDifferent()
	if last == "" {
		return cause, found
	}
	if log, _ := findLogCause(found); log < 0 { // the report prints the log's line first anyway
		cause = appendLineOnce(cause, host.CauseLine(programOutput(found)))
	}
	return cause + "\n" + lastAttemptPrefix + last, found
}

// numberPattern matches the timestamps, process ids and addresses in which two outputs of the same error differ.
var numberPattern = pattern.Of(`[[:xdigit:]]*\d[[:xdigit:]]*`)

// lastIfDifferent returns the last error as one line, or "" if it adds nothing to the first.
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

// appendLineOnce appends a line of a program's output to cause, unless cause already contains it.
func appendLineOnce(cause, line string) string {
	if strings.Contains(cause, strings.TrimSuffix(strings.TrimPrefix(line, "E: "), ".")) {
		return cause
	}
	return cause + ": " + line
}
