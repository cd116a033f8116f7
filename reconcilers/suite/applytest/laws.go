package applytest

import (
	"flag"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
)

// HowMuch returns its first argument in an ordinary test run, and its second in a long soak run.
func HowMuch(little, much int) int { return steady.Pick(steady.Soak, little, much) }

// searchHosts is the number of hosts that a property test tries in each round of "make search".
const searchHosts = 25

// TryLaw runs a property test on its saved cases and on the given number of random hosts. A plain "make test" takes
// fewer (steady.Draws); "make search" and -rapid.checks override the number.
func TryLaw(t *testing.T, hosts int, law func(t *rapid.T)) {
	t.Helper()
	TryLawUntil(t, hosts, func() bool { return true }, law)
}

// TryLawUntil runs a property test on at least the given number of random hosts. It continues, up to a hundred hosts,
// until the callback enough() returns true.
func TryLawUntil(t *testing.T, hosts int, enough func() bool, law func(t *rapid.T)) {
	t.Helper()
	t.Parallel()
	if f := flag.Lookup("rapid.checks"); f.Value.String() != f.DefValue {
		rapid.Check(t, law)
		return
	}
	saved, hosts := steady.SavedCases(t), steady.Tries(steady.Draws(hosts), searchHosts)
	tried, failed := 0, false
	rapid.Check(t, func(t *rapid.T) {
		isSaved := saved > 0
		saved--
		if !isSaved && !failed && tried >= hosts && enough() { // after a failure, keep running so that rapid can shrink the case
			return
		}
		defer func() { failed = failed || t.Failed() }()
		law(t)
		if !failed && !isSaved {
			tried++ // a skipped case never gets here
		}
	})
}
