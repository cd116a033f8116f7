package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// A retrier repeats failed operations under the retry policy of one leaf.
type retrier struct {
	host         *host.Host
	events       *emitter
	now          func() time.Time
	scheduler    *scheduler
	leaf         string
	policy       scrolls.Retry
	isExplicit   bool      // the scroll or the host has a retry block
	firstFailure time.Time // zero until an operation of the leaf fails
	deaths       []string  // the ways in which the leaf's units have died
	// makeRoom is checkpointSweeper.makeRoomAfter. It is nil in a recovery, and while data moves.
	makeRoom func(failure error) bool
}

// makeRoomAfter reports whether golem has freed the room that an operation lacked. failure may be nil.
func (r *retrier) makeRoomAfter(failure error) bool { return r.makeRoom != nil && r.makeRoom(failure) }

func newRetrier(h *host.Host, events *emitter, now func() time.Time) *retrier {
	return &retrier{host: h, events: events, now: now, scheduler: newScheduler(h, events, now)}
}

// usePolicy switches to a leaf's retry policy, clears the time of the first failure, and sets w.Timeout and w.UpTime.
func (r *retrier) usePolicy(w *port.World, leaf string, policy scrolls.Policy) {
	if policy.Retry.MaxAttempts == 0 { // the scroll sets no retry policy
		policy.Retry = scrolls.BuiltinPolicy.Retry
	}
	w.Timeout, w.UpTime = cmp.Or(policy.Timeout, scrolls.BuiltinPolicy.Timeout), policy.UpTime()
	w.WatchesInFull = policy.SetsUpTime()
	r.leaf, r.policy, r.isExplicit, r.firstFailure = leaf, policy.Retry, policy.SetsRetry, time.Time{}
	r.deaths = nil
}

// repeatsDeath records a unit's death, and reports whether the unit has died in that way before. A death at the start and one
// in the watch count together. The count then begins anew, for the undo.
func (r *retrier) repeatsDeath(failure error) bool {
	death := systemd.Death(failure)
	if death == "" {
		return false
	}
	if slices.Contains(r.deaths, death) {
		r.deaths = nil
		return true
	}
	r.deaths = append(slices.Clip(r.deaths), death)
	return false
}

// run calls attempt() until it succeeds, fails permanently, or exhausts the policy, and calls cleanUp() before each
// wait. Each failing key that attempt() returns has its own count and backoff. The returned map holds the number of
// attempts for each retried key.
func (r *retrier) run(ctx context.Context, leaf string, attempt func() (scrolls.Key, error), cleanUp func(failure error) error) (map[scrolls.Key]int, error) {
	policy := r.policy
	tries, delays := map[scrolls.Key]int{}, map[scrolls.Key]time.Duration{}
	defer func() {
		for key := range tries {
			tries[key]++ // count the final attempt too
		}
	}()
	firstErrors := map[scrolls.Key]error{}
	rejections := map[scrolls.Key]int{}
	var networkDeadline time.Time // the deadline for a booting host's network
	var ended string              // the unit that the reload of an undo has ended
	for {
		key, last := attempt()
		err := last
		if last != nil && firstErrors[key] != nil {
			err = &retriesError{firstErrors[key], last}
		}
		if ctx.Err() == nil && r.makeRoomAfter(last) { // this uses up no attempt
			if cleanUpErr := cleanUp(err); cleanUpErr != nil {
				return tries, errors.Join(err, cleanUpErr)
			}
			continue
		}
		if ended == "" && systemd.EndedByUndo(last) != "" { // no policy keeps an undo from this start
			ended = systemd.EndedByUndo(last)
			continue
		}
		if ended != "" && err == nil {
			r.host.Unanswered.AddNote("%s ended when golem reloaded the restored files, so golem started it again.", ended)
		}
		if err == nil || !host.Retryable(err) || ctx.Err() != nil {
			return tries, err
		}
		if !r.isExplicit && systemd.LostItsPort(last) { // each retry would prolong the outage
			return tries, err
		}
		if !r.isExplicit && systemd.IsConfigRejected(last) {
			rejections[key]++
		}
		if rejections[key] == 2 { // the configuration was rejected twice, and a retry would read the same files
			return tries, err
		}
		now := r.now()
		if (networkDeadline.IsZero() || now.Before(networkDeadline)) && shouldAwaitNetwork(ctx, r.host, err) { // waiting for the network uses up no attempt
			if cleanUpErr := cleanUp(err); cleanUpErr != nil {
				return tries, errors.Join(err, cleanUpErr)
			}
			if networkDeadline.IsZero() {
				networkDeadline = now.Add(networkTimeout)
				defer r.host.Waiting("for the network: " + firstLineOf(last))()
			}
			if waitErr := r.scheduler.sleep(ctx, networkRetryDelay); waitErr != nil {
				return tries, err
			}
			continue
		}
		if !r.isExplicit && r.repeatsDeath(last) {
			return tries, err
		}
		if r.firstFailure.IsZero() {
			r.firstFailure = now
		}
		delay, ok := delays[key]
		if !ok {
			delay = min(policy.BaseDelay, policy.MaxDelay)
		}
		delays[key] = time.Duration(min(float64(delay)*policy.BackoffMultiplier, float64(policy.MaxDelay)))
		delay = time.Duration(float64(delay) * (1 + policy.JitterFraction*(2*rand.Float64()-1)))
		if tries[key]+1 >= policy.MaxAttempts || now.Add(delay).Sub(r.firstFailure) > policy.MaxElapsed {
			return tries, err
		}
		repeats := firstErrors[key] != nil && (&retriesError{firstErrors[key], last}).lastIfDifferent() == ""
		if firstErrors[key] == nil {
			firstErrors[key] = last
		}
		cause, _ := splitDiagnostics(last)
		r.events.emit(Event{
			Type: "retrying", Leaf: leaf, Key: string(key), Attempt: tries[key] + 1, Delay: delay.Seconds(), Cause: cause, Why: logCause(last),
			Message: fmt.Sprintf("%s; trying again in %s", last, delay.Round(time.Millisecond)), Repeats: repeats,
		})
		if cleanUpErr := cleanUp(err); cleanUpErr != nil {
			return tries, errors.Join(err, cleanUpErr)
		}
		end := r.events.beginActivity(Activity{Leaf: r.leaf, What: "waiting to try again"})
		heldUp, waitErr := r.scheduler.awaitRetry(ctx, delay)
		end()
		r.firstFailure = r.firstFailure.Add(heldUp)
		if waitErr != nil {
			return tries, err
		}
		tries[key]++
	}
}

// runForKey retries an operation on one key that needs no cleanup between attempts.
func (r *retrier) runForKey(ctx context.Context, leaf string, key scrolls.Key, attempt func() error) (map[scrolls.Key]int, error) {
	return r.run(ctx, leaf, func() (scrolls.Key, error) { return key, attempt() }, func(error) error { return nil })
}
