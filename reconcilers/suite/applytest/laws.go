package applytest

import (
	"flag"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
)

// HowMuch is how much of something a test here tries: little at every run, and much under
// GOLEM_SOAK.
func HowMuch(little, much int) int {
	if steady.Soaking {
		return much
	}
	return little
}

// soakRounds is how often a soak repeats rapid's hundred cases, each time with a new seed. -rapid.checks asks for another number
// of cases.
const soakRounds = 10

// TryLaw tries a law on some random hosts, and in a soak on many.
func TryLaw(t *testing.T, hosts int, law func(t *rapid.T)) {
	t.Helper()
	TryLawUntil(t, hosts, func() bool { return true }, law)
}

// TryLawUntil tries a law on some random hosts and on more, up to a hundred, until it has seen
// enough.
func TryLawUntil(t *testing.T, hosts int, enough func() bool, law func(t *rapid.T)) {
	t.Helper()
	t.Parallel()
	if f := flag.Lookup("rapid.checks"); f.Value.String() != f.DefValue {
		rapid.Check(t, law)
		return
	}
	if steady.Soaking {
		for range soakRounds {
			rapid.Check(t, law)
		}
		return
	}
	tried, failed := 0, false
	rapid.Check(t, func(t *rapid.T) {
		if tried >= hosts && !failed && enough() { // one that failed is tried until it is small
			return
		}
		defer func() { failed = failed || t.Failed() }()
		law(t)
		if !failed {
			tried++ // one that was skipped does not count
		}
	})
}
