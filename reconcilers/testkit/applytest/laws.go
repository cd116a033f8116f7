package applytest

import (
	"flag"
	"reflect"
	"slices"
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

// TryLawIn is TryLaw for a law whose rule only shows in certain situations. S is a struct with a bool for each situation, and
// a case sets those that it meets. TryLawIn draws further hosts until each situation was met, and fails if one never was.
func TryLawIn[S any](t *testing.T, hosts int, law func(t *rapid.T, met *S)) {
	t.Helper()
	var unmet []string
	for field := range reflect.TypeFor[S]().Fields() {
		unmet = append(unmet, field.Name)
	}
	TryLawUntil(t, hosts, func() bool { return len(unmet) == 0 }, func(t *rapid.T) {
		var met S
		law(t, &met)
		unmet = slices.DeleteFunc(unmet, func(name string) bool { return reflect.ValueOf(met).FieldByName(name).Bool() })
	})
	if len(unmet) > 0 && !steady.Search.Runs() && !hasChecksFlag() { // a new seed, or a few checks, may miss one by chance
		t.Errorf("no case has met the situations %q: teach the generator to draw them", unmet)
	}
}

func hasChecksFlag() bool {
	f := flag.Lookup("rapid.checks")
	return f.Value.String() != f.DefValue
}

// TryLawUntil runs a property test on at least the given number of random hosts. It continues, up to a hundred hosts,
// until the callback enough() returns true.
func TryLawUntil(t *testing.T, hosts int, enough func() bool, law func(t *rapid.T)) {
	t.Helper()
	t.Parallel()
	if hasChecksFlag() {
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
