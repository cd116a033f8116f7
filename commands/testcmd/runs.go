package testcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/commands/fleet"
	"golem/commands/fleet/rollout"
	"golem/plan"
	"golem/reconcilers/verify/checks"
)

// This file has the steps that run golem in the container.

func changes(r fleet.Result) string { return plan.Count(r.Run.Changes, "change", "changes") }

// runEach runs a command for each selected version, until one fails. It returns the last result with the changes of all, and
// words for the last scroll, like "the scroll".
func runEach(versions []*version, run func(*version) fleet.Result) (r fleet.Result, scroll string) {
	r.Succeeded, scroll = true, "the scroll"
	for _, v := range selected(versions) {
		earlierChanges := r.Run.Changes
		r = run(v)
		r.Run.Changes += earlierChanges
		if len(versions) > 1 {
			scroll = "the scroll " + v.name
		}
		if !r.Succeeded {
			break
		}
	}
	return r, scroll
}

func (t *test) applyVersion(ctx context.Context, v *version) fleet.Result {
	r := t.session.Run(ctx, v.load, "apply", v.withSelection("--auto-approve")...)
	v.revision = r.Run.Revision
	return r
}

func (t *test) hasApplied() bool {
	return slices.ContainsFunc(t.current, func(v *version) bool { return v.revision > 0 })
}

// applyEarlier accepts a change that is not in effect, since the tested change may be its mend.
func (t *test) applyEarlier(ctx context.Context) (outcome, error) {
	r, _ := runEach(t.earlier, func(v *version) fleet.Result {
		r := t.applyVersion(ctx, v)
		r.Succeeded = r.Succeeded || r.IsOnlyNotInEffect
		return r
	})
	commit := fmt.Sprintf("commit %.8s", t.commit.ID)
	return judge(r, commit+", "+changes(r), commit+" does not apply"), nil
}

func (t *test) apply(ctx context.Context) (outcome, error) {
	isWithoutEffect := false
	r, scroll := runEach(t.current, func(v *version) fleet.Result {
		r := t.applyVersion(ctx, v)
		isWithoutEffect = r.NotInEffect && (r.Succeeded || r.IsOnlyNotInEffect)
		r.Succeeded = r.Succeeded && !r.NotInEffect
		return r
	})
	if isWithoutEffect {
		return outcome{r, "a change is not in effect"}, nil
	}
	return judge(r, changes(r), scroll+" does not apply"), nil
}

func (t *test) wantEmptyPlan(versions []*version, otherwise string) func(context.Context) (outcome, error) {
	return func(ctx context.Context) (outcome, error) {
		r, scroll := runEach(versions, func(v *version) fleet.Result {
			return t.session.Run(ctx, v.load, "plan", v.withSelection("--detailed-exitcode", "--no-cache")...)
		})
		if r.Err != nil {
			return outcome{r, scroll + " cannot be planned"}, nil
		}
		return judge(r, "no changes", otherwise), nil
	}
}

func (t *test) restart(ctx context.Context) (outcome, error) {
	t.session.Disconnect()
	if err := t.container.Restart(ctx); err != nil {
		return outcome{fleet.Result{Err: err}, "the host does not boot"}, nil
	}
	var staysUp time.Duration
	var ignored []string
	for _, v := range selected(t.current) {
		staysUp, ignored = max(staysUp, v.staysUp), append(ignored, v.ignoredChecks...)
	}
	failed, err := t.container.BrokenUnits(ctx, staysUp)
	for _, unit := range failed {
		if !checks.IsIgnored(ignored, "unit:"+unit) {
			log, logErr := t.container.UnitLog(ctx, unit)
			err = errors.Join(err, fmt.Errorf("start %s: the unit has failed, or keeps crashing\n%s", unit, strings.ReplaceAll(log, "\t", "    ")), logErr)
		}
	}
	return judge(fleet.Result{Succeeded: err == nil, Err: err}, "no unit has failed", "a unit does not survive the restart"), nil
}

// checkPauses are the waits before the attempts of the checks. A server may answer only some time after systemd has started it.
var checkPauses = []time.Duration{0, time.Second / 2, time.Second, 2 * time.Second, 4 * time.Second, 8 * time.Second, 15 * time.Second, 30 * time.Second}

func (t *test) check(ctx context.Context) (outcome, error) {
	if !t.hasApplied() {
		return passed("nothing was applied"), nil
	}
	var r fleet.Result
	for _, pause := range checkPauses {
		select {
		case <-ctx.Done():
			return outcome{}, ctx.Err()
		case <-time.After(pause):
		}
		if r = t.session.Run(ctx, nil, "check"); r.Succeeded || r.Err != nil {
			break
		}
	}
	return judge(r, "no check fails", "a check fails"), nil
}

// rollback also destroys each scroll that the commit of --from lacks.
func (t *test) rollback(ctx context.Context) (outcome, error) {
	hasChanged := false
	r, _ := runEach(rollout.InOrder(t.current, true), func(v *version) fleet.Result {
		switch {
		case v.earlier == nil:
			hasChanged = true
			return t.destroyVersion(ctx, v)
		case v.revision == v.earlier.revision:
			return fleet.Result{Succeeded: true}
		}
		hasChanged = true
		return t.session.Run(ctx, nil, "rollback", "--auto-approve", "--name="+v.name, "--to="+strconv.Itoa(v.earlier.revision))
	})
	if !hasChanged {
		return passed("the commit has the same scroll"), nil
	}
	return judge(r, changes(r), "the change cannot be rolled back"), nil
}

func (t *test) destroy(ctx context.Context) (outcome, error) {
	if !t.hasApplied() {
		return passed("nothing was applied"), nil
	}
	if slices.ContainsFunc(t.earlier, func(v *version) bool { return v.isProtected }) {
		for _, v := range t.earlier {
			v.keepsProtect = false
		}
		if o, err := t.applyEarlier(ctx); err != nil || !o.Succeeded {
			return o, err
		}
	}
	r, scroll := runEach(rollout.InOrder(t.current, true), func(v *version) fleet.Result { return t.destroyVersion(ctx, v) })
	return judge(r, changes(r), scroll+" cannot be undone"), nil
}

func (t *test) destroyVersion(ctx context.Context, v *version) fleet.Result {
	if v.revision == 0 {
		return fleet.Result{Succeeded: true}
	}
	v.revision = 0
	return t.session.Run(ctx, nil, "destroy", "--auto-approve", "--name="+v.name)
}
