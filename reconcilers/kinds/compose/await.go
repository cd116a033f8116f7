package compose

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/verify/faults"
)

// The conditions of depends_on that need a wait.
const (
	conditionHealthy   = "service_healthy"
	conditionCompleted = "service_completed_successfully"
)

const (
	pollInterval = 500 * time.Millisecond
	// restartGrace is how long a service may go on restarting after its dependencies have passed.
	restartGrace = time.Minute
	// refusalTime is how long an earlier image without a health check is watched, because it may refuse migrated data.
	refusalTime = 10 * time.Second
)

// A waiter watches a project's containers until some services have met their conditions, or one has failed (docs/design/containers.md).
type waiter struct {
	client
	defined    map[string]service
	conditions map[string]string // by service
	timeout    time.Duration
	// earlierImages has the id of the previous image of each service that may get time to migrate its data.
	earlierImages map[string]string
	// mayRefuse lists the services that are back on an earlier image, after a newer one has run.
	mayRefuse []string
	notJobs   map[string]notJob // by service

	start, clock time.Time
	now          project              // the containers at the last look
	restarts     map[string]int       // each container's count at the look before, by id
	heldUpAt     map[string]time.Time // when each service last had a dependency that had not passed
}

// A finding says why a service has not met its condition. The zero finding means that it has.
type finding struct {
	// fault is set if the service has failed. culprit is then the container that shows the fault, if there is one.
	fault, hint string
	culprit     container
	// Otherwise, goal completes "waiting for web to", and until is the end of that wait.
	goal  string
	until time.Time
}

// run polls until each service meets its condition, or one has failed. It shows in the progress what it waits for.
func (w *waiter) run(ctx context.Context) (err error) {
	w.start, w.restarts, w.heldUpAt = time.Now(), map[string]int{}, map[string]time.Time{}
	shown, endProgress := "", func() {}
	defer func() { endProgress() }()
	for w.clock = w.start; ; w.tick() {
		if w.now, err = w.observe(ctx); err != nil {
			return err
		}
		findings := w.examineAll()
		if name := w.firstFailure(findings); name != "" {
			return w.explain(ctx, name, findings[name])
		}
		if len(findings) == 0 {
			return nil
		}
		if text := w.describe(findings); text != shown {
			endProgress()
			shown, endProgress = text, w.w.Host.Waiting(text)
		}
		if err := w.w.Host.Wait(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// explain returns the error for a service that has failed, with its container's output.
func (w *waiter) explain(ctx context.Context, name string, f finding) error {
	failure := &serviceError{service: name, fault: f.fault}
	if f.culprit.ID != "" {
		failure.found = w.diagnose(ctx, f.culprit)
	}
	if f.hint != "" {
		return phrases.WrapWithHint(failure, f.hint)
	}
	return failure
}

// tick advances the clock by at least one interval, also on a host whose waits take no real time.
func (w *waiter) tick() {
	w.clock = slices.MaxFunc([]time.Time{w.clock.Add(pollInterval), time.Now()}, time.Time.Compare)
}

// examineAll returns the findings of the services that have not met their conditions.
func (w *waiter) examineAll() map[string]finding {
	findings := map[string]finding{}
	for _, name := range slices.Concat(project{Services: w.defined}.startOrder()...) {
		if w.conditions[name] == "" {
			continue
		}
		for other := range w.defined[name].Needs {
			if findings[other].goal != "" || w.has(other, faults.Starting) {
				w.heldUpAt[name] = w.clock
			}
		}
		if !w.now.Services[name].exists() {
			findings[name] = finding{fault: "has no container"}
		}
		for _, c := range w.now.Services[name].Containers {
			if f := w.examine(name, c); f.fault+f.goal != "" && findings[name].fault == "" {
				findings[name] = f
			}
			w.restarts[c.ID] = c.details.RestartCount
		}
	}
	return findings
}

// examine compares one container with its service's condition.
func (w *waiter) examine(name string, c container) finding {
	facts, end := c.details.facts(), w.start.Add(w.timeout)
	verdict, late := faults.Judge(facts, w.clock), fmt.Sprintf("is not ready after %s", w.timeout)
	before, wasSeen := w.restarts[c.ID]
	hasRestarted := verdict == faults.Restarting || (verdict == faults.Unproven && wasSeen && facts.Restarts > before)
	waitFor := func(goal string, until time.Time, fault string) finding {
		if w.clock.Before(until) {
			return finding{goal: goal, until: until}
		}
		return finding{fault: fault, culprit: c}
	}
	switch fault := c.fault(verdict); {
	case c.Status == statusDone && w.notJobs[name] != notJob{}:
		return w.notJobs[name].finding(name, c)
	case c.Status == statusDone:
		return finding{}
	case hasRestarted:
		return waitFor("stay up", w.graceEnd(name), c.fault(faults.Restarting))
	case verdict == faults.Unhealthy && w.mayMigrate(name):
		return waitFor("become healthy (it may be migrating)", end, fmt.Sprintf("is unhealthy after %s", w.timeout))
	case verdict == faults.Unhealthy && w.needsMigration(name):
		return waitFor("become healthy", w.graceEnd(name), fault)
	case fault != "":
		return finding{fault: fault, culprit: c}
	case w.conditions[name] == conditionCompleted:
		return waitFor("complete", end, late)
	case verdict == faults.Unproven && facts.Health == "":
		return finding{goal: "stay up", until: slices.MaxFunc([]time.Time{w.graceEnd(name), facts.Started().Add(faults.ProvenAfter)}, time.Time.Compare)}
	case verdict != faults.Up:
		return waitFor("become healthy", end, late)
	case facts.Health == "" && slices.Contains(w.mayRefuse, name) && w.clock.Before(w.start.Add(refusalTime)):
		return finding{goal: "stay up", until: w.start.Add(refusalTime)}
	}
	return finding{}
}

// graceEnd returns the time from which a restart fails a service.
func (w *waiter) graceEnd(name string) time.Time {
	passed := cmp.Or(w.heldUpAt[name], w.start)
	return slices.MinFunc([]time.Time{passed.Add(restartGrace), w.start.Add(w.timeout)}, time.Time.Compare)
}

// has reports whether any container of a service has a verdict.
func (w *waiter) has(name string, verdict faults.State) bool {
	return slices.ContainsFunc(w.now.Services[name].Containers, func(c container) bool { return faults.Judge(c.details.facts(), w.clock) == verdict })
}

// mayMigrate reports whether a service has a new image and a writable mount.
func (w *waiter) mayMigrate(name string) bool {
	earlier, getsTime := w.earlierImages[name]
	c := w.now.Services[name].first()
	return getsTime && c.ImageID != earlier && slices.ContainsFunc(c.Mounts, func(m mount) bool { return m.IsWritable })
}

// needsMigration reports whether a service depends on one that may migrate.
func (w *waiter) needsMigration(name string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(w.defined[name].Needs)), w.mayMigrate)
}

// firstFailure returns a service that has failed, or "". A failure waits for the migrations that can go on without the failed
// service, because the undo would stop them halfway.
func (w *waiter) firstFailure(findings map[string]finding) string {
	names := slices.Sorted(maps.Keys(findings))
	for _, failed := range names {
		isMigratingAlone := func(name string) bool {
			_, needsFailed := w.defined[name].Needs[failed]
			isBusy := findings[name].goal != "" && (w.has(name, faults.Starting) || w.has(name, faults.Unhealthy))
			return isBusy && !needsFailed && w.mayMigrate(name)
		}
		if findings[failed].fault != "" && !slices.ContainsFunc(names, isMigratingAlone) {
			return failed
		}
	}
	return ""
}

// describe returns a text like "for db to become healthy, until 09:22:10". The end of a wait moves while a dependency has not
// passed, so the text then names the dependency alone.
func (w *waiter) describe(findings map[string]finding) string {
	var parts []string
	var until time.Time
	for _, name := range slices.Sorted(maps.Keys(findings)) {
		if f := findings[name]; f.goal != "" && !w.heldUpAt[name].Equal(w.clock) {
			parts = append(parts, name+" to "+f.goal)
			until = slices.MaxFunc([]time.Time{until, f.until}, time.Time.Compare)
		}
	}
	if len(parts) == 0 {
		parts, until = []string{"the dependencies of " + phrases.AndList(slices.Sorted(maps.Keys(findings)))}, w.start.Add(w.timeout)
	}
	return "for " + phrases.AndList(parts) + ", until " + until.Local().Format(time.TimeOnly)
}
