package applytest

import (
	"flag"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
)

// HowMuch returns how much of something a test tries: little at every run, and much in every shard of a soak.
func HowMuch(little, much int) int { return steady.Pick(steady.Soak, little, much) }

// searchHosts is how many hosts a law tries in each round of a search.
const searchHosts = 25

// TryLaw tries a law on its saved cases and on some random hosts, in a search on more. -rapid.checks asks for another
// number of hosts.
func TryLaw(t *testing.T, hosts int, law func(t *rapid.T)) {
	t.Helper()
	TryLawUntil(t, hosts, func() bool { return true }, law)
}

// TryLawUntil is TryLaw, but goes on to more hosts, up to a hundred, until the law has seen enough.
func TryLawUntil(t *testing.T, hosts int, enough func() bool, law func(t *rapid.T)) {
	t.Helper()
	t.Parallel()
	if f := flag.Lookup("rapid.checks"); f.Value.String() != f.DefValue {
		rapid.Check(t, law)
		return
	}
	saved, hosts := steady.SavedCases(t), steady.Tries(hosts, searchHosts)
	tried, failed := 0, false
	rapid.Check(t, func(t *rapid.T) {
		isSaved := saved > 0
		saved--
		if !isSaved && !failed && tried >= hosts && enough() { // one that failed is tried until it is small
			return
		}
		defer func() { failed = failed || t.Failed() }()
		law(t)
		if !failed && !isSaved {
			tried++ // one that was skipped does not count
		}
	})
}
