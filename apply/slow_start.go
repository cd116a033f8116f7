package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/reconcilers/verify/effect"
	"golem/scrolls"
)

// slowStarts tells a server that is still starting from one that is broken, so that a check can wait for the first. A
// nil *slowStarts knows no server.
type slowStarts struct {
	since  time.Duration          // the host's uptime before the first start
	before map[string]port.Server // by unit
}

// recordServers notes where the units listen, before anything starts or restarts them.
func recordServers(h *host.Host, units []string) *slowStarts {
	s := &slowStarts{since: checks.Uptime(h), before: map[string]port.Server{}}
	for _, unit := range units {
		if _, isKnown := s.before[unit]; !isKnown {
			s.before[unit] = effect.ServerOf(h, unit)
		}
	}
	return s
}

// unrecordedServers is for units that have started since an uptime, and whose earlier sockets nobody has noted.
func unrecordedServers(since time.Duration, units []string) *slowStarts {
	s := &slowStarts{since: since, before: map[string]port.Server{}}
	for _, unit := range units {
		s.before[unit] = port.Server{Unit: unit, IsDown: true}
	}
	return s
}

// unitsStartedBy lists the units that a plan, or the undo of one of its leaves, may start or restart.
func unitsStartedBy(p *plan.Plan) (units []string) {
	for _, e := range p.Effects() {
		units = append(append(units, e.Unit), e.Along...)
	}
	for _, t := range p.Triggers {
		units = append(units, port.UnitOf(t.Sort, t.Resource))
	}
	return units
}

// find returns a unit that was started, still runs, and has not yet opened the socket that a failed check may need.
func (s *slowStarts) find(ctx context.Context, w *port.World, failure error) (starting port.Server, exists bool) {
	refused, units := checks.RefusedPort(failure), slices.Sorted(maps.Keys(s.before))
	if at := slices.IndexFunc(units, func(unit string) bool { return s.before[unit].HasPort(refused) }); at >= 0 {
		units = units[at : at+1]
	}
	for _, unit := range units {
		was, now := s.before[unit], effect.ServerOf(w.Host, unit)
		mayOpenPort := refused != 0 && (was.IsDown || !now.Listens())
		lacksSocket := mayOpenPort || len(now.Sockets) < len(was.Sockets)
		if lacksSocket && now.HasStartedSince(s.since) && lookAtUnits(ctx, w, []port.StartedUnit{{Unit: unit}})[0].Err == nil {
			return now, true
		}
	}
	return port.Server{}, false
}

// attempt makes one attempt at a check. While the check fails and a unit is starting, it asks again, until the unit has
// run for the policy's max_elapsed.
func (s *slowStarts) attempt(ctx context.Context, w *port.World, policy scrolls.Retry, sleep sleepFunc, ask func() error) error {
	const pause = 500 * time.Millisecond
	err := ask()
	if s == nil || wantsQuickFailure(policy) {
		return err
	}
	for isAnnounced := false; err != nil; err = ask() {
		server, isStarting := s.find(ctx, w, err)
		if !isStarting {
			break
		}
		if checks.Uptime(w.Host)-server.StartedAt >= policy.MaxElapsed {
			return &slowStartError{err, server.Unit, policy.MaxElapsed}
		}
		if !isAnnounced {
			isAnnounced = true
			defer w.Host.Waiting(fmt.Sprintf("up to %s until %s listens", plan.Seconds(policy.MaxElapsed.Seconds()), server.Unit))()
		}
		if err := sleep(ctx, pause); err != nil {
			return err
		}
	}
	return err
}

type sleepFunc func(context.Context, time.Duration) error

// wantsQuickFailure reports whether a policy has lowered max_attempts, and names no max_elapsed of its own.
func wantsQuickFailure(policy scrolls.Retry) bool {
	usual := scrolls.BuiltinPolicy.Retry
	return policy.MaxAttempts < usual.MaxAttempts && policy.MaxElapsed == usual.MaxElapsed
}

// A slowStartError is the failure of a check that has waited in vain for a unit to listen.
type slowStartError struct {
	err    error
	unit   string
	waited time.Duration
}

func (e *slowStartError) Error() string { return e.err.Error() + "; " + e.why() }

func (e *slowStartError) why() string {
	return fmt.Sprintf("%s runs, but did not listen within max_elapsed (%s)", e.unit, plan.Seconds(e.waited.Seconds()))
}

func (e *slowStartError) Unwrap() error { return e.err }

func (*slowStartError) Retryable() bool { return false }

// Hint returns advice for the user.
func (e *slowStartError) Hint() string {
	return fmt.Sprintf(`compare the check with the port of %s; if it needs longer to start, raise max_elapsed in the policy's retry block`, e.unit)
}
