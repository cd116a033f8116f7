package main

import (
	"cmp"
	"context"
	"errors"
	"hash/fnv"
	"math"
	"slices"
	"sync"
	"time"
)

const (
	// In CI, no story begins after lastStart, and none runs after lastEnd. Both count from the start of .ci/run, which
	// ends everything at minute 80.
	lastStart = 60 * time.Minute
	lastEnd   = 78 * time.Minute

	// rotation is the number of groups of stories. Each commit begins with another group.
	rotation = 3

	// leastLimit lets a story make a Debian tree on a slow machine.
	leastLimit = 15 * time.Minute
)

// A story is a test function that make test leaves to make test-hosts.
type story struct {
	path, test string
	recorded   time.Duration // zero for a story that has no recorded time
}

func (s story) name() string { return s.path + " " + s.test }

// limit returns the time after which a story counts as hanging.
func (s story) limit() time.Duration { return max(leastLimit, 4*s.recorded) }

// group depends only on the story's name, so that new stories and new times move no story to another group.
func (s story) group() int {
	hash := fnv.New32a()
	hash.Write([]byte(s.name()))
	return int(hash.Sum32() % rotation)
}

// inTurn returns the stories in the order in which a commit runs them: first its own group, and then the others. Within a
// group the longest story comes first, and a story without a recorded time counts as the longest.
func inTurn(stories []story, commit int) []story {
	rank := func(s story) int { return (s.group() + rotation - commit%rotation) % rotation }
	length := func(s story) time.Duration { return cmp.Or(s.recorded, math.MaxInt64) }
	return slices.SortedStableFunc(slices.Values(stories), func(a, b story) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(length(b), length(a)))
	})
}

// A verdict is the result of a story, after a second attempt if the first one failed.
type verdict int

const (
	passed verdict = iota
	flaky
	failed
	notRun
)

// A schedule runs stories side by side, and keeps CI's clock.
type schedule struct {
	workers int
	began   time.Time // of .ci/run; zero outside CI, where every story runs

	// attempt runs a story once, and reports whether it passed. The story must end when ctx does.
	attempt func(ctx context.Context, s story) bool
}

// run returns the verdict of each story. A story that has failed gets a second attempt at the end, with no other story
// beside it, also after lastStart.
func (c schedule) run(ctx context.Context, stories []story) map[story]verdict {
	if !c.began.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, c.began.Add(lastEnd))
		defer cancel()
	}
	verdicts := c.firstAttempts(ctx, stories)
	for _, s := range stories {
		if verdicts[s] == failed && ctx.Err() == nil && c.attemptWithinLimit(ctx, s) {
			verdicts[s] = flaky
		}
	}
	return verdicts
}

func (c schedule) firstAttempts(ctx context.Context, stories []story) map[story]verdict {
	queue := make(chan story, len(stories))
	for _, s := range stories {
		queue <- s
	}
	close(queue)
	var (
		workers  sync.WaitGroup
		mu       sync.Mutex
		verdicts = map[story]verdict{}
	)
	for range c.workers {
		workers.Go(func() {
			for s := range queue {
				result := c.firstAttempt(ctx, s)
				mu.Lock()
				verdicts[s] = result
				mu.Unlock()
			}
		})
	}
	workers.Wait()
	return verdicts
}

func (c schedule) firstAttempt(ctx context.Context, s story) verdict {
	isTooLate := !c.began.IsZero() && time.Since(c.began) > lastStart
	switch {
	case isTooLate || ctx.Err() != nil:
		return notRun
	case c.attemptWithinLimit(ctx, s):
		return passed
	case ctx.Err() != nil: // the job ended before the story's own limit
		return notRun
	}
	return failed
}

// errHangs is the cause of a context that has ended at the story's own limit.
var errHangs = errors.New("the story hangs")

func (c schedule) attemptWithinLimit(ctx context.Context, s story) bool {
	ctx, cancel := context.WithTimeoutCause(ctx, s.limit(), errHangs)
	defer cancel()
	return c.attempt(ctx, s)
}
