package apply

import (
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/scrolls/pattern"
)

// complaint matches the words with which programs report a fault.
var complaint = pattern.Of(`(?i)\b(emerg|crit|error|fatal|panic|invalid|illegal|bad|unknown|unsupported|unexpected|cannot|can't|could not|unable|denied|missing|not found|no such|in use|failed|line \d+)\b`)

// systemds are the lines that systemd itself adds to a unit's log: they say that the unit failed, and never why.
var systemds = pattern.Of(`^(Starting|Started|Stopping|Stopped|Finished|Reloading|Reloaded|Failed to start|Failed to reload|Dependency failed for) |^[\w@:.\\-]+\.(service|socket|timer|mount|path): `)

// beginning matches systemd's line before a unit's output at a start.
var beginning = pattern.Of(`^(Starting|Started|Reloading) `)

// causeLine returns the line of a log that says why a program failed: of its last start, the first complaint, or else the last
// line; "" if the program said nothing.
func causeLine(log []string) string {
	var said []string // since the last start
	fresh := false
	for _, line := range log {
		switch {
		case beginning().MatchString(line):
			fresh = true
		case systemds().MatchString(line) || strings.TrimSpace(line) == "" || strings.HasPrefix(line, "("):
		case fresh:
			said, fresh = []string{line}, false
		default:
			said = append(said, line)
		}
	}
	if len(said) == 0 {
		return ""
	}
	if i := slices.IndexFunc(said, complaint().MatchString); i >= 0 {
		return said[i]
	}
	return said[len(said)-1]
}

// whyOf finds the log among the diagnostics of a failure, and in it the line that says why: -1 and "" for none.
func whyOf(all []host.Diagnostic) (log int, why string) {
	log = slices.IndexFunc(all, func(d host.Diagnostic) bool { return d.Kind == "log" })
	if log >= 0 {
		why = causeLine(all[log].Lines)
	}
	return log, why
}

// logged returns the line of a log that explains an error, after the name of its unit or container; "" for none.
func logged(err error) string {
	_, all := diagnose(err)
	if log, why := whyOf(all); why != "" {
		return all[log].Of + ": " + why
	}
	return ""
}

// once drops lines that were there before.
func once(lines []string) []string {
	var kept []string
	for _, line := range lines {
		if !slices.Contains(kept, line) {
			kept = append(kept, line)
		}
	}
	return kept
}
