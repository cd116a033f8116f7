package main

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const (
	// workersInCI is the number of stories that run at once on CI's two cores.
	workersInCI = 4
	// beforeStories is the time that CI needs for its first build and for make test, with an empty build cache.
	beforeStories = 15 * time.Minute
)

// recordedStories returns the stories of the committed file of times, and the time that all Debian trees take.
func recordedStories(t *testing.T) (stories []story, trees time.Duration) {
	t.Helper()
	recorded, err := readTimes(root + "/e2e/times.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.Sorted(maps.Keys(recorded)) {
		if path, test, _ := strings.Cut(name, " "); path+" " == treePrefix {
			trees += recorded[name]
		} else {
			stories = append(stories, story{path, test, recorded[name]})
		}
	}
	if len(stories) == 0 || trees == 0 {
		t.Fatalf("e2e/times.txt has %d stories, and %s of trees; make times writes it", len(stories), trees)
	}
	return stories, trees
}

// A simulatedCI is the result of a run of CI in which each story takes its recorded time, multiplied by a factor.
type simulatedCI struct {
	verdicts         map[story]verdict
	lastStart, ended time.Duration
}

func simulateCI(t *testing.T, commit int, slowness time.Duration) (ci simulatedCI) {
	t.Helper()
	stories, trees := recordedStories(t)
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		time.Sleep(slowness * (beforeStories + trees/workersInCI)) // a tree's time was recorded beside other stories, too
		var mu sync.Mutex
		attempt := func(ctx context.Context, s story) bool {
			mu.Lock()
			ci.lastStart = max(ci.lastStart, time.Since(began))
			mu.Unlock()
			return sleep(ctx, slowness*s.recorded)
		}
		ci.verdicts = schedule{workers: workersInCI, began: began, attempt: attempt}.run(t.Context(), inTurn(stories, commit))
		ci.ended = time.Since(began)
	})
	return ci
}

func TestThreeConsecutiveCommitsRunEveryStoryAtTheRecordedTimes(t *testing.T) {
	stories, _ := recordedStories(t)
	for first := 1000; first < 1003; first++ {
		hasPassed := map[story]bool{}
		for commit := first; commit < first+3; commit++ {
			for s, result := range simulateCI(t, commit, 1).verdicts {
				hasPassed[s] = hasPassed[s] || result == passed
			}
		}
		for _, s := range stories {
			if !hasPassed[s] {
				t.Errorf("none of the commits %d to %d has time for %s; make the stories cheaper", first, first+2, s.name())
			}
		}
	}
}

func TestNoStoryBeginsAfterMinute60OrRunsPastMinute80OnAMachineOfHalfTheSpeed(t *testing.T) {
	for commit := range rotation {
		ci := simulateCI(t, commit, 2)
		if ci.lastStart > 60*time.Minute || ci.ended > 80*time.Minute {
			t.Errorf("commit %d begins a story after %s, and ends after %s", commit, ci.lastStart, ci.ended)
		}
		results := slices.Collect(maps.Values(ci.verdicts))
		if !slices.Contains(results, passed) || slices.Contains(results, failed) {
			t.Errorf("commit %d passes no story, or calls one failed that only lacked time", commit)
		}
	}
}

func TestACommitBeginsWithItsOwnGroupAndInItWithTheNewAndTheLongestStories(t *testing.T) {
	stories, _ := recordedStories(t)
	added := story{path: "p", test: "TestNew"}
	for commit := range rotation {
		want := slices.DeleteFunc(slices.Clone(stories), func(s story) bool { return s.group() != commit })
		slices.SortStableFunc(want, func(a, b story) int { return int(b.recorded - a.recorded) })
		if added.group() == commit {
			want = slices.Insert(want, 0, added)
		}
		if order := inTurn(append(stories, added), commit); !slices.Equal(order[:len(want)], want) {
			t.Errorf("commit %d begins with %v, want %v", commit, order[:len(want)], want)
		}
	}
}
