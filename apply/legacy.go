package apply

import (
	"context"
	"strings"
)

// Up to version 1.1, golem journaled failures only as sentences. This file recovers the facts from those sentences.

// legacyLeafFailure decodes a step's Detail that holds only the leaf's error message.
func legacyLeafFailure(stored string) leafFailure {
	return leafFailure{Interrupted: strings.Contains(stored, context.Canceled.Error()), Error: stored}
}

// legacyCheckNames extracts the check names from lines of the form "check: cause".
func legacyCheckNames(lines []string) (names []string) {
	for _, stored := range lines {
		name, _, _ := strings.Cut(stored, ": ")
		names = append(names, name)
	}
	return names
}
