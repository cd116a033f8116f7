package systemd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// logLines is how many lines of a unit's log a report shows.
const logLines = 10

// golemStarted is the time at which this process began.
var golemStarted = time.Now()

// maxStartLines limits how much of one start's log is searched for the cause of a failure.
const maxStartLines = 10000

// lastLog returns the lines of a unit's log that explain a failure. For a start, restart or reload, only that attempt's
// lines count. If the log is unreadable or may hold a secret, it returns an explanation in parentheses instead.
func (m *Manager) lastLog(ctx context.Context, w *port.World, verb, id string) []string {
	withheld := []string{"(its log is not shown, since it may hold a secret; read it with: journalctl -e -u " + id + ")"}
	if m == System && HidesLog(w, id) {
		return withheld
	}
	process := processOf(w, id)
	sensitive := m == System && process != nil && port.Secret(process)
	isAttempt := verb == "start" || verb == "restart" || verb == "reload"
	selection := []string{fmt.Sprintf("--lines=%d", logLines)}
	if isAttempt {
		selection = []string{fmt.Sprintf("--lines=%d", maxStartLines), Since(m.lastAction(w.Host, id))}
	} else if sensitive { // older lines may have secrets that golem no longer knows
		selection = append(selection, Since(golemStarted))
	}
	entries, err := ReadJournal(ctx, w.Host, host.QueryTimeout, slices.Concat(m.logMatches(id), selection, []string{"--reverse"})...)
	if err != nil && len(entries) == 0 {
		return []string{"(its log cannot be read: " + err.Error() + ")"}
	}
	slices.Reverse(entries)
	if isAttempt {
		entries = startsFirst(entries)
	}
	var texts []string
	for _, entry := range entries {
		texts = append(texts, entry.Text)
	}
	text := strings.Join(texts, "\n")
	if sensitive {
		text = w.Host.Secrets.RedactMessage(text, process.Key)
	}
	lines := excerpt(strings.FieldsFunc(text, func(r rune) bool { return r == '\n' }))
	if sensitive && len(lines) == 0 {
		return withheld
	}
	return host.LastLines(strings.Join(lines, "\n"))
}

// startsFirst moves a program's early output after systemd's "Started" line. journald reads the two from different
// sockets, so on a busy host a program's first lines can precede "Started", and even the "Stopped" of the run before.
func startsFirst(entries []LogEntry) (ordered []LogEntry) {
	firstStart := map[string]int{} // index of each run's start, by invocation ID; "" maps to the earliest start
	for i, entry := range slices.Backward(entries) {
		if entry.bySystemd && isStart(entry.Text) {
			firstStart[entry.invocation], firstStart[""] = i, i
		}
	}
	early := map[int][]LogEntry{}
	for i, entry := range entries {
		if start := firstStart[entry.invocation]; i < start {
			early[start] = append(early[start], entry)
		} else {
			ordered = append(append(ordered, entry), early[i]...)
		}
	}
	return ordered
}

var (
	// endOfRun matches the line that systemd logs between two runs of a unit's program.
	endOfRun   = pattern.Of(`^Stopped .*\.$|^\S+: Scheduled restart job`)
	colourCode = pattern.Of(`\x1b\[[0-9;?]*[A-Za-z]`)
)

// excerpt picks logLines lines from the last run in which the program logged anything: the final lines, and the
// error's cause if that is further up.
func excerpt(lines []string) []string {
	for i, line := range slices.Backward(lines) {
		if !endOfRun().MatchString(line) || !slices.ContainsFunc(lines[i:], isStart) {
			continue
		}
		if host.CauseLine(lines[i:]) != "" || !slices.ContainsFunc(lines[:i], isStart) {
			lines = lines[i+1:]
			break
		}
	}
	cause, tail := host.CauseLine(lines), max(0, len(lines)-logLines)
	at := slices.IndexFunc(lines, func(line string) bool {
		line = strings.TrimSpace(line)
		introducesCause := strings.HasSuffix(line, ":") && strings.HasPrefix(cause, line)
		return line != "" && (line == cause || introducesCause)
	})
	if at < 0 || at >= tail {
		return lines[tail:]
	}
	return slices.Concat(lines[at:at+logLines/2], []string{"…"}, lines[tail+logLines/2+1:])
}

func isStart(line string) bool { return strings.HasPrefix(line, "Start") }

// PlainText makes a log readable: it drops colour codes, and replaces tabs, control characters and invalid UTF-8.
func PlainText(log string) string {
	return strings.Map(func(r rune) rune {
		if r != '\n' && unicode.IsControl(r) {
			return ' '
		}
		return r
	}, colourCode().ReplaceAllString(log, ""))
}

// HidesLog reports whether a unit runs a process glyph with secrets that golem could not mask in the unit's log.
func HidesLog(w *port.World, id string) bool {
	process := processOf(w, id)
	return process != nil && port.Secret(process) && !canMask(process)
}

var (
	aboutConfig = pattern.Of(`(?i)config|\.(conf|cfg|cnf|ini|ya?ml|toml)\b|/etc/|syntax|\bdirective\b|(unknown|invalid|bad) (option|setting)`)
	rejection   = pattern.Of(`(?i)error|emerg|fatal|fail|invalid|unknown|unrecogni|unexpected|\bbad\b|missing|illegal|cannot|can't|unable`)
	temporary   = pattern.Of(`(?i)in use|refused|timed? ?out|unreachable|temporar|not found in upstream|resolve|\block|cannot assign`)
)

// RejectsConfig reports whether the unit's program failed because of its configuration, so that a retry will not help.
func (e *Error) RejectsConfig() bool {
	const exitConfig = "exit status 78" // EX_CONFIG in sysexits.h
	cause := host.CauseLine(e.Lines)
	rejects := func(line string) bool {
		return aboutConfig().MatchString(line) && rejection().MatchString(line) && host.CauseLine([]string{line}) != ""
	}
	isRejected := slices.ContainsFunc(e.Lines, rejects) || strings.HasSuffix(e.Result, exitConfig)
	return isRejected && !temporary().MatchString(cause)
}

// processOf returns the process glyph of a unit; nil for none. An undo has no scroll, and finds the glyph in the journal.
func processOf(w *port.World, id string) *scrolls.Glyph {
	name := strings.TrimSuffix(id, "."+Suffix(id))
	if g := w.InForce(scrolls.MakeKey("process", name)); g != nil {
		return g
	}
	if rec := w.Record("process", name); rec != nil && len(rec.Layers) > 0 {
		return rec.Layers[0].Glyph
	}
	return nil
}

// canMask reports whether a process glyph's secrets can be reliably redacted from its log. Each must be one long word
// that is not in the command. Redaction would miss a fragment of a document or script, or a short secret inside a word.
func canMask(process *scrolls.Glyph) bool {
	const shortest, longest = 8, 4096
	isDocument := func(text string) bool { return len(text) > longest || strings.Contains(text, "\n") } // SecretParts omits such texts
	if slices.ContainsFunc(process.SecretTexts(), isDocument) {
		return false
	}
	hardToFind := func(secret string) bool { return len(secret) < shortest || strings.ContainsAny(secret, " \t\n\"") }
	return len(process.SecretParts) > 0 && !slices.Contains(process.Secret, "command") && !slices.ContainsFunc(process.SecretParts, hardToFind)
}
