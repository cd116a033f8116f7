package harness

import (
	"hash/fnv"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"golem/e2e/steady"
)

// Patience is how long a test waits for a fact: longer than that takes on any machine, however busy.
const Patience = 2 * time.Minute

// Randomly is a source of chance: the same one at every run, and in a soak a new one, which can be had again by the
// seed that it logs.
func Randomly(t testing.TB, n uint64) *rand.Rand {
	seed := uint64(1)
	if steady.Soaking {
		seed = uint64(time.Now().UnixNano())
	}
	if given := os.Getenv("GOLEM_SEED"); given != "" {
		var err error
		if seed, err = strconv.ParseUint(given, 10, 64); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("GOLEM_SEED=%d", seed)
	name := fnv.New64a()
	name.Write([]byte(t.Name()))
	return rand.New(rand.NewPCG(seed, n^name.Sum64()))
}

// Drawn returns which of some cases to try: a few that chance picked once, and in a soak all of them.
func Drawn(t testing.TB, cases, few int) []int {
	all := Randomly(t, uint64(cases)).Perm(cases)
	if !steady.Soaking {
		all = all[:min(few, cases)]
	}
	slices.Sort(all)
	return all
}
