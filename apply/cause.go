package apply

import (
	"slices"

	"golem/reconcilers/host"
)

// whyOf finds the log among the diagnostics of a failure, and in it the line that says why: -1 and "" for none.
func whyOf(all []host.Diagnostic) (log int, why string) {
	log = slices.IndexFunc(all, func(d host.Diagnostic) bool { return d.Kind == "log" })
	if log >= 0 {
		why = host.CauseLine(all[log].Lines)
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
