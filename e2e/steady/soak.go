package steady

import (
	"fmt"
	"hash/fnv"
	"iter"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A shard is one of several parts of a soak, counted from 1. Together they have every case.
type shard struct{ number, of uint64 }

var ownShard = must(parseShard(os.Getenv("GOLEM_SHARD")))

// parseShard reads a shard like 3/8. Without one, a soak has every case.
func parseShard(text string) (shard, error) {
	if text == "" {
		return shard{1, 1}, nil
	}
	left, right, _ := strings.Cut(text, "/")
	number, numberErr := strconv.ParseUint(left, 10, 32)
	of, ofErr := strconv.ParseUint(right, 10, 32)
	areNumbers := numberErr == nil && ofErr == nil
	if !areNumbers || number < 1 || number > of {
		return shard{}, fmt.Errorf("read GOLEM_SHARD: %q is no part like 3/8, the third of eight", text)
	}
	return shard{number, of}, nil
}

func nameHash(t testing.TB) uint64 {
	h := fnv.New64a()
	h.Write([]byte(t.Name()))
	return h.Sum64()
}

// InShard reports whether this is a soak whose shard has case i of a test. A test's name decides which shard has its
// first case, so that short lists spread over all shards.
//
// Of two nested loops only one may be sharded, or most pairs of cases are in no shard: see Outer.
func InShard(t testing.TB, i int) bool {
	return Soak.Runs() && (nameHash(t)>>32+uint64(i))%ownShard.of == ownShard.number-1
}

// usual returns a few of the numbers below cases, which chance picked once.
func usual(t testing.TB, cases, few int) []int {
	draw := rand.New(rand.NewPCG(seed, uint64(cases)^nameHash(t)))
	return slices.Sorted(slices.Values(draw.Perm(cases)[:min(few, cases)]))
}

// Some returns which of a test's cases to try, in order: a few, and in a soak also those of its shard.
func Some(t testing.TB, cases, few int) []int {
	picked := usual(t, cases, few)
	return those(cases, func(i int) bool { return slices.Contains(picked, i) || InShard(t, i) })
}

// Outer is Some for a loop whose body shards its own cases. Every soak takes all of an outer loop.
func Outer(t testing.TB, cases, few int) []int {
	return usual(t, cases, Pick(Soak, few, cases))
}

// First is Some with the first cases as the few.
func First(t testing.TB, cases, few int) []int {
	return those(cases, func(i int) bool { return i < few || InShard(t, i) })
}

func those(cases int, take func(i int) bool) []int {
	var taken []int
	for i := range cases {
		if take(i) {
			taken = append(taken, i)
		}
	}
	return taken
}

// Steps yields the calls of a run at which to disturb it, counted from 1: first and every stride-th after it, and in a
// soak also those of its shard. It never ends; the loop stops at a call that the run does not have.
func Steps(t testing.TB, first, stride int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for n := 1; ; n++ {
			isUsual := n >= first && (n-first)%stride == 0
			if (isUsual || InShard(t, n)) && !yield(n) {
				return
			}
		}
	}
}

// Every returns the distance between the cases to try, where all of them take seconds. Every soak tries each.
func Every(nth int) int { return Pick(Soak, nth, 1) }
