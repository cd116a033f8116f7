package apply

import (
	"slices"

	"golem/reconcilers/host"
)

// findLogCause returns the index of the log among the diagnostics, and the log line that explains the failure. Without
// a log it returns -1 and "".
func findLogCause(all []host.Diagnostic) (log int, why string) {
	log = slices.IndexFunc(all, func(d host.Diagnostic) bool { return d.Kind == "log" })
	if log >= 0 {
		why = host.CauseLine(all[log].Lines)
	}
	return log, why
}

// logCause returns the log line that explains an error, prefixed with its unit or container, or "".
func logCause(err error) string {
	_, all := diagnose(err)
	if log, why := findLogCause(all); why != "" {
		return all[log].Of + ": " + why
	}
	return ""
}

// uniqueLines removes repeated lines, and keeps the order.
func uniqueLines(lines []string) []string {
	var kept []string
	for _, line := range lines {
		if !slices.Contains(kept, line) {
			kept = append(kept, line)
		}
	}
	return kept
}
