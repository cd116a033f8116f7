// Package steady lets the random tests of every package draw the same cases at every run, so that a run that fails does
// so for what was changed. A soak (make soak) draws new ones, and so does -rapid.seed.
//
// Tests alone import it, most of them for that effect only.
package steady

import (
	"flag"
	"os"
	"runtime/debug"
	"strconv"

	_ "pgregory.net/rapid" // registers the flags that are set here
)

// Soaking says that the long versions of the tests run.
var Soaking = os.Getenv("GOLEM_SOAK") != ""

// Every is the distance of the cases that a test which could take each takes at every run. A soak takes each.
func Every(nth int) int {
	if Soaking {
		return 1
	}
	return nth
}

func init() {
	if Soaking {
		debug.SetGCPercent(400) // a law's cases are small, and take a sixth longer without it
		return
	}
	set("rapid.seed", "2")
}

func set(name, value string) {
	if err := flag.Set(name, value); err != nil {
		panic(err)
	}
}

// Cases sets how many cases random tests try from here on: few at every run, many in a soak, or what -rapid.checks asks for. What
// it returns sets the number that was.
func Cases(few, many int) (back func()) {
	checks := flag.Lookup("rapid.checks")
	was := checks.Value.String()
	if was != checks.DefValue {
		return func() {}
	}
	if Soaking {
		few = many
	}
	set(checks.Name, strconv.Itoa(few))
	return func() { set(checks.Name, was) }
}
