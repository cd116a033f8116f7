package apply

import (
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/scrolls/pattern"
)

// An attemptsError has the first and the last error of several attempts. People need the first, since the repetition may have
// caused the last, as with a migration that failed half way. The engine acts on the last.
type attemptsError struct{ first, last error }

const atLastAttempt = "at the last attempt: "

func (e *attemptsError) Unwrap() error { return e.last }

func (e *attemptsError) Error() string {
	if e.difference() == "" {
		return e.first.Error()
	}
	return e.first.Error() + "\n" + atLastAttempt + e.last.Error()
}

// Diagnose returns the diagnostics of the first attempt. The cause also has the last error, if that differs.
func (e *attemptsError) Diagnose() (cause string, found []host.Diagnostic) {
	cause, found = host.Diagnose(e.first)
	last := e.difference()
	if last == "" {
		return cause, found
	}
	if log, _ := whyOf(found); log < 0 { // a log's line heads the report anyway
		cause = withLine(cause, host.CauseLine(ownWords(found)))
	}
	return cause + "\n" + atLastAttempt + last, found
}

// number matches the times, process ids and addresses by which two outputs of one error differ.
var number = pattern.Of(`[[:xdigit:]]*\d[[:xdigit:]]*`)

// difference returns the last error in one line; "" if it says the same as the first.
func (e *attemptsError) difference() string {
	firstCause, first := host.Diagnose(e.first)
	lastCause, last := host.Diagnose(e.last)
	plain := func(line string) string { return number().ReplaceAllString(line, "0") }
	fresh := slices.DeleteFunc(ownWords(last), func(line string) bool {
		return slices.ContainsFunc(ownWords(first), func(old string) bool { return plain(old) == plain(line) })
	})
	line := host.CauseLine(fresh)
	sameCause := firstCause == lastCause || (len(last) > 0 && plain(firstCause) == plain(lastCause))
	if line == "" && sameCause {
		return ""
	}
	return withLine(lastCause, line)
}

// ownWords returns the lines that a failed program printed. Of a log, which also has earlier starts, it returns the one that says why.
func ownWords(found []host.Diagnostic) (lines []string) {
	if log, why := whyOf(found); log >= 0 {
		return []string{why}
	}
	for _, d := range found {
		if d.Kind == "stderr" {
			lines = append(lines, d.Lines...)
		}
	}
	return lines
}

// withLine adds a program's line to a cause that lacks it.
func withLine(cause, line string) string {
	if strings.Contains(cause, strings.TrimSuffix(strings.TrimPrefix(line, "E: "), ".")) {
		return cause
	}
	return cause + ": " + line
}
