package steady

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strconv"
	"testing"

	_ "pgregory.net/rapid" // registers the flags that are set here
)

// seed is what all chance in the tests comes from.
var seed = must(seedIn(os.Getenv("GOLEM_SEED")))

// fixedSeed is the seed of every run but a search.
const fixedSeed = 1

func seedIn(text string) (uint64, error) {
	if text == "" {
		return Pick(Search, fixedSeed, rand.Uint64()), nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("read GOLEM_SEED: %w", err)
	}
	return n, nil
}

func init() {
	set("rapid.seed", strconv.FormatUint(seed+1, 10)) // rapid takes 0 for no seed
	// Saved cases are committed, so only a search saves one. Any other failure repeats by itself.
	set("rapid.nofailfile", strconv.FormatBool(!Search.Runs()))
	debug.SetGCPercent(400) // a law's cases are small, and take a sixth longer without it
}

func set(name, value string) {
	if err := flag.Set(name, value); err != nil {
		panic(err)
	}
}

// Rand returns the n-th source of chance of a law that does not use rapid. It is the same at every run but a search.
func Rand(t testing.TB, n uint64) *rand.Rand {
	t.Helper()
	t.Logf("GOLEM_SEED=%d", seed)
	return rand.New(rand.NewPCG(seed, n^nameHash(t)))
}

// drawsAll is false only in a plain make test.
var drawsAll = must(drawsAllIn(os.Getenv("GOLEM_LAWS"), running))

func drawsAllIn(laws string, jobs map[Job]bool) (bool, error) {
	if laws != "" && laws != "full" {
		return false, fmt.Errorf("read GOLEM_LAWS: %q is not \"full\"", laws)
	}
	return laws == "full" || jobs[hosts], nil // every other job implies hosts
}

// Draws returns how many of its cases an expensive law draws. make test takes a third, rounded up. CI takes all, by
// GOLEM_LAWS=full, and so does every other job.
func Draws(all int) int {
	if drawsAll {
		return all
	}
	return (all + 2) / 3
}

// Tries returns how many cases a law without rapid draws: few, and more in each round of a search.
func Tries(few, more int) int { return Pick(Search, few, more) }

// Cases sets how many cases rapid draws from here on: few, more in each round of a search, or what -rapid.checks asks
// for. The function that it returns restores the number.
func Cases(few, more int) (restore func()) {
	checks := flag.Lookup("rapid.checks")
	was := checks.Value.String()
	if was != checks.DefValue {
		return func() {}
	}
	set(checks.Name, strconv.Itoa(Tries(few, more)))
	return func() { set(checks.Name, was) }
}

// SavedCases returns how many cases of a test lie in testdata/rapid. rapid replays them before it draws any.
func SavedCases(t testing.TB) int {
	t.Helper()
	name := regexp.MustCompile(`[^\pL\p{Nd}_-]`).ReplaceAllString(t.Name(), "_") // as rapid names them
	files, err := filepath.Glob(filepath.Join("testdata", "rapid", name, name+"-*.fail"))
	if err != nil {
		t.Fatal(err)
	}
	return len(files)
}
