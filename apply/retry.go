package apply

import (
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
	"golem/state"
)

// retries says how a leaf tries again, under its policy.
type retries struct {
	leaf         string
	policy       scrolls.Retry
	firstFailure time.Time // of the leaf; zero: none yet
	undone       bool      // the leaf's triggers fire after its undo: those are no attempts of the leaf
}

// beginLeaf begins what is done for a leaf, or for the end of the run, under its policy.
func (e *engine) beginLeaf(leaf string, policy scrolls.Policy) {
	if policy.Retry.MaxAttempts == 0 { // none was written
		policy.Retry = scrolls.BuiltinPolicy.Retry
	}
	if e.w.Timeout = policy.Timeout; policy.Timeout == 0 {
		e.w.Timeout = scrolls.BuiltinPolicy.Timeout
	}
	e.w.UpTime = policy.UpTime()
	e.retries = retries{leaf: leaf, policy: policy.Retry}
}

// try calls attempt until it succeeds, fails with an error that a retry cannot mend, or the policy allows no
// more. attempt returns the key that failed: each key has tries and delays of its own. again is called before
// each wait. try returns how often each key was tried that failed before a retry.
func (e *engine) try(ctx context.Context, leaf string, attempt func() (scrolls.Key, error), again func(failure error) error) (map[scrolls.Key]int, error) {
	r, policy := &e.retries, e.retries.policy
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
		now := e.Now()
		if (online.IsZero() || now.Before(online)) && e.comesOnline(ctx, err) { // that was no attempt
			if againErr := again(err); againErr != nil {
				return tries, errors.Join(err, againErr)
			}
			if online.IsZero() {
				online = now.Add(networkTime)
				defer e.Host.Waiting("for the network: " + oneLine(last))()
			}
			if waitErr := e.Host.Wait(ctx, networkPause); waitErr != nil {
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
		e.tell(Event{
			Type: "retrying", Leaf: leaf, Key: string(key), Attempt: tries[key] + 1, Delay: delay.Seconds(), Cause: cause, Why: logged(last),
			Message: fmt.Sprintf("%s; trying again in %s", last, delay.Round(time.Millisecond)), Early: errors.As(last, new(*earlyError)),
		})
		if againErr := again(err); againErr != nil {
			return tries, errors.Join(err, againErr)
		}
		end := e.progress.begin(Activity{Leaf: r.leaf, What: "waiting to try again"})
		waitErr := e.Host.Wait(ctx, delay)
		end()
		if waitErr != nil {
			return tries, err
		}
		tries[key]++
	}
}

// retry calls attempt as often as the leaf's policy allows.
func (e *engine) retry(ctx context.Context, leaf string, key scrolls.Key, attempt func() error) error {
	tries, err := e.try(ctx, leaf, func() (scrolls.Key, error) { return key, attempt() }, func(error) error { return nil })
	if e.retries.undone {
		tries = nil
	}
	if r := e.report.at[leaf]; r != nil { // the last wave has one only if it acts
		r.tried(tries)
	}
	return err
}

// retryUndo undoes a step, as often as the leaf's policy allows. It has the time of a leaf for that, whatever the
// leaf itself took.
func (e *engine) retryUndo(ctx context.Context, s *state.Step, act func() error) error {
	e.retries.firstFailure = time.Time{}
	_, err := e.try(ctx, s.Leaf, func() (scrolls.Key, error) { return keyOfStep(s), act() }, func(error) error { return nil })
	return err
}

// enactBatch prepares a batch and enacts it, as often as the leaf's policy allows. It returns the turn that
// failed. Once the intents are on disk, a retry captures nothing: it starts from what was captured, which the
// undo of the failed attempt has restored.
func (e *engine) enactBatch(ctx context.Context, b *batch) (failed int, err error) {
	retried := false
	tries, err := e.try(ctx, b.leaf, func() (scrolls.Key, error) {
		if len(b.steps) == 0 {
			if err := e.prepare(ctx, b); err != nil || len(b.steps) == 0 {
				return failedKey(err), err
			}
		}
		var err error
		if failed, err = e.enactTurns(ctx, b); err != nil {
			return keyOf(b.turns[failed]), err
		}
		return "", nil
	}, func(failure error) error {
		retried = true
		if len(b.steps) == 0 {
			e.w.Forget() // others may change the host while this waits
			return nil
		}
		return e.undoAttempt(context.WithoutCancel(ctx), b.turns, failure)
	})
	if len(b.steps) > 0 || retried {
		e.report.leaf(b.leaf).tried(tries)
	}
	return failed, err
}

// undoAttempt undoes what an attempt did of a batch, so that the next one starts where the first did.
func (e *engine) undoAttempt(ctx context.Context, turns []*port.Turn, failure error) error {
	defer e.writing()()
	for _, t := range slices.Backward(turns) {
		if err := reconcilers.OfStep(t.Step).Undo(ctx, e.w, e.store, t.Step); err != nil && !port.IsGone(err) {
			return &attemptError{t.Step, err, failure}
		}
	}
	return nil
}
