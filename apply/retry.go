package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A retrier repeats failed operations under the retry policy of one leaf.
type retrier struct {
	host         *host.Host
	events       *emitter
	now          func() time.Time
	leaf         string
	policy       scrolls.Retry
	firstFailure time.Time // zero until an operation of the leaf fails
}

// usePolicy starts the work on a leaf: it resets the retries, and sets the world's timeouts.
func (r *retrier) usePolicy(w *port.World, leaf string, policy scrolls.Policy) {
	if policy.Retry.MaxAttempts == 0 { // the scroll sets no retry policy
		policy.Retry = scrolls.BuiltinPolicy.Retry
	}
	w.Timeout, w.UpTime = cmp.Or(policy.Timeout, scrolls.BuiltinPolicy.Timeout), policy.UpTime()
	r.leaf, r.policy, r.firstFailure = leaf, policy.Retry, time.Time{}
}

// try calls attempt until it succeeds, fails with an error that a retry cannot mend, or the policy allows no
// more. attempt returns the key that failed: each key has tries and delays of its own. again is called before
// each wait. try returns how often each key was tried that failed before a retry.
func (r *retrier) try(ctx context.Context, leaf string, attempt func() (scrolls.Key, error), again func(failure error) error) (map[scrolls.Key]int, error) {
	policy := r.policy
	tries, delays := map[scrolls.Key]int{}, map[scrolls.Key]time.Duration{}
	defer func() {
		for key := range tries {
			tries[key]++ // the last attempt
		}
	}()
	firstErrors := map[scrolls.Key]error{}
	var online time.Time // when the network of a host that is starting has to be there
	for {
		key, last := attempt()
		err := last
		if last != nil && firstErrors[key] != nil {
			err = &attemptsError{firstErrors[key], last}
		}
		if err == nil || !host.Retryable(err) || ctx.Err() != nil {
			return tries, err
		}
		now := r.now()
		if (online.IsZero() || now.Before(online)) && comesOnline(ctx, r.host, err) { // that was no attempt
			if againErr := again(err); againErr != nil {
				return tries, errors.Join(err, againErr)
			}
			if online.IsZero() {
				online = now.Add(networkTime)
				defer r.host.Waiting("for the network: " + oneLine(last))()
			}
			if waitErr := r.host.Wait(ctx, networkPause); waitErr != nil {
				return tries, err
			}
			continue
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
		if firstErrors[key] == nil {
			firstErrors[key] = last
		}
		cause, _ := diagnose(last)
		r.events.emit(Event{
			Type: "retrying", Leaf: leaf, Key: string(key), Attempt: tries[key] + 1, Delay: delay.Seconds(), Cause: cause, Why: logged(last),
			Message: fmt.Sprintf("%s; trying again in %s", last, delay.Round(time.Millisecond)), Early: errors.As(last, new(*earlyError)),
		})
		if againErr := again(err); againErr != nil {
			return tries, errors.Join(err, againErr)
		}
		end := r.events.begin(Activity{Leaf: r.leaf, What: "waiting to try again"})
		waitErr := r.host.Wait(ctx, delay)
		end()
		if waitErr != nil {
			return tries, err
		}
		tries[key]++
	}
}

// do is try for an operation on one key that needs no cleanup between attempts.
func (r *retrier) do(ctx context.Context, leaf string, key scrolls.Key, attempt func() error) (map[scrolls.Key]int, error) {
	return r.try(ctx, leaf, func() (scrolls.Key, error) { return key, attempt() }, func(error) error { return nil })
}

// enactBatch prepares a batch and enacts it, as often as the leaf's policy allows. It returns the turn that
// failed. Once the intents are on disk, a retry captures nothing: it starts from what was captured, which the
// undo of the failed attempt has restored.
func (x *executor) enactBatch(ctx context.Context, b *batch) (failed int, err error) {
	retried := false
	tries, err := x.retrier.try(ctx, b.leaf, func() (scrolls.Key, error) {
		if len(b.steps) == 0 {
			if err := x.prepare(ctx, b); err != nil || len(b.steps) == 0 {
				return failedKey(err), err
			}
		}
		var err error
		if failed, err = x.enactTurns(ctx, b); err != nil {
			return keyOf(b.turns[failed]), err
		}
		return "", nil
	}, func(failure error) error {
		retried = true
		if len(b.steps) == 0 {
			x.w.Forget() // others may change the host while this waits
			return nil
		}
		return x.undoAttempt(context.WithoutCancel(ctx), b.turns, failure)
	})
	if len(b.steps) > 0 || retried {
		x.report.leaf(b.leaf).tried(tries)
	}
	return failed, err
}

// undoAttempt undoes what an attempt did of a batch, so that the next one starts where the first did.
func (x *executor) undoAttempt(ctx context.Context, turns []*port.Turn, failure error) error {
	defer x.writing()()
	for _, t := range slices.Backward(turns) {
		if err := reconcilers.OfStep(t.Step).Undo(ctx, x.w, x.store, t.Step); err != nil && !port.IsGone(err) {
			return &attemptError{t.Step, err, failure}
		}
	}
	return nil
}

// retry calls attempt as often as the leaf's policy allows.
func (x *executor) retry(ctx context.Context, leaf string, key scrolls.Key, attempt func() error) error {
	tries, err := x.retrier.do(ctx, leaf, key, attempt)
	if x.isRefiring {
		tries = nil
	}
	if r := x.report.at[leaf]; r != nil { // the last wave has one only if it acts
		r.tried(tries)
	}
	return err
}
