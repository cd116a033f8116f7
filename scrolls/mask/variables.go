package mask

import (
	"maps"
	"slices"
	"strings"

	"golem/internal/pattern"
)

var (
	assignment = pattern.Of(`^(?:export )?([A-Za-z_]\w*)=`)
	// envFile matches a text whose first setting is an environment variable.
	envFile = pattern.Of(`^(?:(?:#.*)?\n)*(?:export )?[A-Z_][A-Z0-9_]*=`)
)

// ChangedVariables compares two versions of an environment file. It returns the variables that are new or have another
// value, like "TOKEN (sensitive)", and those that are gone. Names come only from the masked texts, so none is secret.
func ChangedVariables(old, next Text) (set, removed []string) {
	if !envFile().MatchString(next.Masked) {
		return nil, nil
	}
	was, is, public := variablesOf(old.Clear), variablesOf(next.Clear), variablesOf(next.Masked)
	for _, name := range slices.Sorted(maps.Keys(public)) {
		switch {
		case was[name] == is[name]:
		case tokenPattern().MatchString(public[name]):
			set = append(set, name+" (sensitive)")
		default:
			set = append(set, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(variablesOf(old.Masked))) {
		if was[name] != "" && is[name] == "" {
			removed = append(removed, name)
		}
	}
	return set, removed
}

// variablesOf maps each variable to its lines, without comments and empty lines.
func variablesOf(text string) map[string]string {
	all, name := map[string]string{}, ""
	for line := range strings.SplitSeq(text, "\n") {
		if match := assignment().FindStringSubmatch(line); match != nil {
			name = match[1]
		}
		if name != "" && line != "" && line[0] != '#' {
			all[name] += line + "\n"
		}
	}
	return all
}
