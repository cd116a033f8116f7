package apply

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
)

// A check must judge the new server, but old workers and caches go on answering for a while after a change. So a pass
// counts only if golem has asked after the leaf's watch, and after the leaf's lastChanges are stays_up old. A file
// whose server has loaded it and settled needs no such wait.

// lastChanges has the times of a leaf's newest changes that no watch covers.
type lastChanges struct {
	start time.Time            // a program has started or restarted a server; this delays every check
	other time.Time            // this delays only the checks over the network
	files map[string]time.Time // like other, for each path
}

// recordChanges records the time of applied turns, unless their kind watches by itself.
func (x *executor) recordChanges(leaf string, turns []*port.Turn) {
	for _, t := range turns {
		kind := port.TraitsOf(keyOfTurn(t).Kind())
		startsServer := kind.Images != nil || slices.ContainsFunc(t.Units, loadsSettings)
		switch {
		case (!t.Acts && t.Deferred == nil) || kind.WatchesStarts:
		case t.Sort == port.PathSort && !startsServer:
			x.recordFileChange(leaf, t.Resource)
		default:
			x.recordChange(leaf, startsServer)
		}
	}
}

func loadsSettings(e port.UnitEffect) bool {
	return e.Todo == "" && slices.Contains([]string{"start", "restart", "reload"}, e.Do)
}

func (x *executor) recordChange(leaf string, startsServer bool) {
	if x.skipsCacheWait {
		return
	}
	last := x.lastChanges[leaf]
	if last.other = x.record.now(); startsServer {
		last.start = last.other
	}
	x.lastChanges[leaf] = last
}

func (x *executor) recordFileChange(leaf, file string) {
	if x.skipsCacheWait {
		return
	}
	last := x.lastChanges[leaf]
	if last.files == nil {
		last.files = map[string]time.Time{}
	}
	last.files[file], x.lastChanges[leaf] = x.record.now(), last
}

// lastCachedChange returns the time of a leaf's newest change that a cache may hide from a check over the network.
func (x *executor) lastCachedChange(leaf string) time.Time {
	newest := x.lastChanges[leaf].other
	for file, at := range x.lastChanges[leaf].files {
		if at.After(newest) && !x.monitor.IsServed(file) {
			newest = at
		}
	}
	return newest
}

// timeUntilFresh returns how long an old server or a cache may still answer one of some checks.
func (x *executor) timeUntilFresh(all []plan.Check) (left time.Duration) {
	for _, c := range all {
		changed := x.lastChanges[c.Leaf].start
		if checks.AsksNetwork(c.Glyph) {
			changed = x.lastCachedChange(c.Leaf)
		}
		if !changed.IsZero() {
			left = max(left, x.world.UpTime-x.record.now().Sub(changed))
		}
	}
	return left
}

// runChecks waits until the running leaf's units have stayed up, and then runs the due checks of some leaves.
func (x *executor) runChecks(ctx context.Context, leaves ...string) error {
	due := x.dueChecks(leaves)
	counted := slices.DeleteFunc(slices.Clone(due), func(c plan.Check) bool { return checks.IsMonitor(c.Glyph) && !x.guard.passedBefore(c) })
	own := slices.DeleteFunc(slices.Clone(counted), func(c plan.Check) bool { return !x.guard.canFailLeaf(c) })
	restarts := x.watch.restarts
	watched := x.lookEarly(ctx, own)
	if err := x.awaitFreshAnswers(ctx, leaves[0], counted); err != nil { // the end of the run asks the other monitors
		return err
	}
	for _, c := range own {
		if x.isInGroup {
			x.useRetryOf(c.Leaf)
		}
		asked := c
		if slices.Contains(watched, c) && x.watch.restarts == restarts {
			asked.Glyph = checks.WithoutWait(c.Glyph)
		}
		if err := x.runCheck(ctx, c, asked); err != nil {
			return err
		}
		x.report.leaf(c.Leaf).passedChecks++
		x.watch.passed = append(x.watch.passed, c)
		x.triggers.Clear(checkIDOf(c))
	}
	for _, c := range due {
		x.triggers.Clear(checkIDOf(c))
	}
	x.scheduler.share()
	return nil
}

// dueChecks returns the checks that the leaves must run now, and drops those that cannot run on this host.
func (x *executor) dueChecks(leaves []string) (due []plan.Check) {
	for _, leaf := range leaves {
		for _, c := range x.plan.ChecksOf(leaf) {
			switch {
			case c.Left || !x.triggers.Waits(checkIDOf(c)):
			case c.Skipped || x.skipsChecks:
				x.triggers.Clear(checkIDOf(c))
			default:
				due = append(due, c)
			}
		}
	}
	return due
}

// useRetryOf gives a group the attempts and the timeout of one of its leaves. The group keeps its longest watch.
func (x *executor) useRetryOf(leaf string) {
	upTime, inFull := x.world.UpTime, x.world.WatchesInFull
	x.retrier.usePolicy(x.world, leaf, x.policyOf(leaf))
	x.world.UpTime, x.world.WatchesInFull = upTime, inFull
}

// lookEarly uses the time of the watch, and never fails the leaf. It runs the checks that watch a unit, and returns those
// that pass. An open leaf also asks its other checks, and lets the next leaf begin only if all pass, so that one mistake
// does not reach many servers.
func (x *executor) lookEarly(ctx context.Context, all []plan.Check) (watched []plan.Check) {
	hasWait := !x.world.Started.Empty() || x.timeUntilFresh(all) > 0
	if len(all) > 0 && !hasWait {
		return nil
	}
	for _, c := range all {
		if !checks.Waits(c.Glyph) && !x.scheduler.mayShare() {
			continue
		}
		if !x.passesSoon(ctx, c) {
			return watched
		}
		if checks.Waits(c.Glyph) {
			watched = append(watched, c)
		}
	}
	x.scheduler.share()
	return watched
}

// passesSoon asks a check. Just after a start or reload, a check over the network looks again a few times, because the
// server may not listen yet.
func (x *executor) passesSoon(ctx context.Context, c plan.Check) bool {
	const firstPause, longestGrace = 50 * time.Millisecond, 2 * time.Second
	defer x.events.beginActivity(checkActivity(c))()
	err := checks.Run(ctx, x.world, c.Glyph)
	if x.world.Started.Empty() || !checks.AsksNetwork(c.Glyph) {
		return err == nil
	}
	grace := min(x.world.UpTime*2/3, longestGrace)
	for pause := firstPause; err != nil && x.record.now().Sub(x.watch.lastStart)+pause <= grace; pause *= 2 {
		isUnitDown := lookAtUnits(ctx, x.world, x.world.Started.Units)[0].Err != nil
		if isUnitDown || x.scheduler.sleep(ctx, pause) != nil {
			break
		}
		err = checks.Run(ctx, x.world, c.Glyph)
	}
	return err == nil
}

// awaitFreshAnswers waits until the running leaf's units have stayed up, and no old server or cache answers the checks.
func (x *executor) awaitFreshAnswers(ctx context.Context, leaf string, all []plan.Check) error {
	if err := x.awaitUnits(ctx, leaf); err != nil {
		return err
	}
	left := x.timeUntilFresh(all)
	if left <= 0 {
		return nil
	}
	defer x.events.beginActivity(Activity{Leaf: leaf})()
	defer x.world.Host.Waiting("until no cache answers the checks")()
	defer x.guard.forgetResults()
	return x.scheduler.sleep(ctx, left)
}

func (x *executor) repeatChecks(ctx context.Context, passed []plan.Check) error {
	for _, c := range passed {
		if err := x.runCheck(ctx, c, c); err != nil {
			return err
		}
	}
	return nil
}

// canFailLeaf reports whether a failure of c fails its leaf, which is always true of an ordinary check. A check with
// monitor = true must have passed before the run, on_worse must differ from "ignore", and its leaf must be the only one
// that changes the host (a later leaf might make the check pass).
func (g *healthGuard) canFailLeaf(c plan.Check) bool {
	return !checks.IsMonitor(c.Glyph) || (g.isOnlyChangingLeaf(c.Leaf) && g.passedBefore(c))
}

func checkActivity(c plan.Check) Activity {
	return Activity{Leaf: c.Leaf, What: "check " + cmp.Or(checks.Description(c.Glyph), checks.Text(c.Glyph))}
}

// runCheck runs a declared check with retries, in the form asked.
func (x *executor) runCheck(ctx context.Context, declared, asked plan.Check) error {
	x.events.emit(Event{Type: "checking", Leaf: declared.Leaf, Message: checks.Text(declared.Glyph), Description: checks.Description(declared.Glyph)})
	defer x.events.beginActivity(checkActivity(declared))()
	err := x.retry(ctx, declared.Leaf, "", func() error {
		return x.guard.starts.attempt(ctx, x.world, x.retrier.policy, x.scheduler.sleep, func() error { return checks.Run(ctx, x.world, asked.Glyph) })
	})
	if err != nil {
		return &failedCheckError{declared, err}
	}
	x.guard.cached.passed = append(x.guard.cached.passed, declared.Glyph)
	return nil
}

// A failedCheckError is the failure of a leaf's check, after its retries.
type failedCheckError struct {
	check plan.Check
	error
}

func (e *failedCheckError) Unwrap() error { return e.error }
