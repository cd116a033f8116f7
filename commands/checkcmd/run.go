package checkcmd

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"golem/commands/command"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

const maxParallelChecks = 8

// An attempt is one check of a leaf, with its latest error.
type attempt struct {
	leaf    string
	timeout time.Duration
	check   *scrolls.Glyph
	err     error
}

// RunChecks runs a scroll's checks side by side, and checks its containers. The results are in the scroll's order.
// It returns none if ctx is cancelled.
func RunChecks(ctx context.Context, env *command.Env, w *port.World, snap *state.Snapshot, scroll *scrolls.Scroll) (results []Result) {
	var all []*attempt
	for _, leaf := range scroll.Leaves {
		w.Timeout = cmp.Or(leaf.Policy.Timeout, scrolls.BuiltinPolicy.Timeout)
		for _, g := range leaf.Checks {
			all = append(all, &attempt{leaf: leaf.Path, check: g, timeout: w.Timeout})
		}
	}
	stop := &backupStop{}
	stop.look(env)
	var group sync.WaitGroup
	slots := make(chan struct{}, maxParallelChecks)
	for _, a := range all {
		slots <- struct{}{}
		group.Go(func() {
			a.run(ctx, w)
			<-slots
		})
	}
	group.Wait()
	for _, a := range all {
		// Two commands may need the same lock, and a server may answer one request at a time. So a failure counts only alone.
		if mayBeDisturbed := len(all) > 1 && a.check.Kind != "unit"; a.err != nil && mayBeDisturbed {
			a.run(ctx, w)
		}
		if ctx.Err() != nil {
			return nil
		}
		r := a.result(env, scroll)
		if r.Outcome == Failed {
			stop.look(env) // the stop may have begun during the checks
			stop.excuse(&r, a.check, snap)
		}
		results = append(results, r)
	}
	return append(results, checkGlyphs(ctx, env, w, snap, scroll)...)
}

func (a *attempt) run(ctx context.Context, shared *port.World) {
	if ctx.Err() != nil || !checks.CanRun(shared.Host, a.check) {
		return
	}
	w := shared.Fork()
	defer w.Close()
	w.Timeout = a.timeout
	a.err = checks.Run(ctx, w, a.check)
}

func (a *attempt) result(env *command.Env, scroll *scrolls.Scroll) Result {
	secrets := &env.Host.Secrets
	r := Result{
		Name: scroll.Name, Leaf: a.leaf, Outcome: Passed,
		Check: secrets.Redact(checks.Text(a.check)), Description: secrets.Redact(checks.Description(a.check)),
	}
	if !checks.CanRun(env.Host, a.check) {
		r.Outcome = Skipped
	} else if a.err != nil {
		if failed, ok := errors.AsType[*checks.Error](a.err); ok {
			failed.Description = "" // the result has the description already
		}
		r.Outcome, r.Cause = Failed, secrets.RedactMessage(a.err.Error())
	}
	return r
}
