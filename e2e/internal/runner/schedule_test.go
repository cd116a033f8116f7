package main

import (
	"context"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// sleep lets time pass, and reports whether all of it passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

func TestAStoryThatFailsRunsOnceMoreAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		good, once, twice := story{test: "good"}, story{test: "once"}, story{test: "twice"}
		var mu sync.Mutex
		running, attempts := 0, map[story]int{}
		attempt := func(ctx context.Context, s story) bool {
			mu.Lock()
			attempts[s]++
			running++
			mu.Unlock()
			sleep(ctx, map[bool]time.Duration{true: time.Minute, false: time.Second}[s == good])
			mu.Lock()
			defer mu.Unlock()
			if attempts[s] > 1 && running > 1 {
				t.Errorf("the second attempt of %s is not alone", s.test)
			}
			running--
			return s == good || (s == once && attempts[s] > 1)
		}
		verdicts := schedule{workers: 4, attempt: attempt}.run(t.Context(), []story{once, twice, good})
		if want := (map[story]verdict{good: passed, once: flaky, twice: failed}); !maps.Equal(verdicts, want) {
			t.Errorf("the verdicts are %v, want %v", verdicts, want)
		}
		if want := (map[story]int{good: 1, once: 2, twice: 2}); !maps.Equal(attempts, want) {
			t.Errorf("the attempts are %v, want %v", attempts, want)
		}
	})
}

func TestAStoryThatHangsIsEndedAtItsLimitAndTheOthersGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hanging, next := story{test: "hanging"}, story{test: "next"}
		began := time.Now()
		attempt := func(ctx context.Context, s story) bool { return s == next || sleep(ctx, 24*time.Hour) }
		verdicts := schedule{workers: 1, attempt: attempt}.run(t.Context(), []story{hanging, next})
		if verdicts[hanging] != failed || verdicts[next] != passed || time.Since(began) != 2*leastLimit {
			t.Errorf("after %s, the verdicts are %v", time.Since(began), verdicts)
		}
	})
}

func TestTheEndOfCICutsOffAStoryButExcusesNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken, long, late := story{test: "broken"}, story{test: "long", recorded: time.Hour}, story{test: "late"}
		began := time.Now()
		time.Sleep(59 * time.Minute)
		attempt := func(ctx context.Context, s story) bool { return s != broken && sleep(ctx, s.recorded) }
		verdicts := schedule{workers: 1, began: began, attempt: attempt}.run(t.Context(), []story{broken, long, late})
		if want := (map[story]verdict{broken: failed, long: notRun, late: notRun}); !maps.Equal(verdicts, want) {
			t.Errorf("the verdicts are %v, want %v", verdicts, want)
		}
		if time.Since(began) > 80*time.Minute {
			t.Errorf("CI ends after %s", time.Since(began))
		}
	})
}
