package health

import (
	"time"

	"golem/reconcilers/system/systemd"
)

const (
	startTime    = 5 * time.Minute        // limits the wait for a unit that is starting
	restartTime  = 30 * time.Second       // limits the wait for systemd's next attempt
	mostRestarts = 3                      // a service may need a few attempts until its dependency is ready
	provenAfter  = 10 * time.Second       // how long a service must stay up after a crash
	atOnce       = 500 * time.Millisecond // how long a service must stay up after a script restarted it in an apply
)

// A watch tracks the state of one unit across polls.
type watch struct {
	firstRestarts, restarts int
	isUp                    bool
	since                   time.Duration // when the unit came up or went down, relative to the first poll
}

// newWatch begins to watch a unit. age is the unit's uptime, and is ignored if the unit is down.
func newWatch(u *systemd.Unit, waited, age time.Duration) *watch {
	if !u.Running() {
		age = 0
	}
	return &watch{firstRestarts: u.Restarts, restarts: u.Restarts, isUp: u.Running(), since: waited - age}
}

// look records a unit's current state, and returns how much longer to poll it. Once that is 0, the second result is
// the reason for the unit's failure, or "" if it is healthy.
func (s *watch) look(u *systemd.Unit, waited, upTime time.Duration) (left time.Duration, why string) {
	if u.Running() != s.isUp || u.Restarts != s.restarts {
		s.isUp, s.restarts, s.since = u.Running(), u.Restarts, waited
	}
	if u.Restarts > 0 {
		upTime = max(upTime, provenAfter)
	}
	limit := recheckDelay
	switch {
	case u.Restarts > s.firstRestarts+mostRestarts:
		return 0, systemd.WhyDown(u, s.firstRestarts)
	case u.Running() && waited >= startTime: // somebody restarts it all the time
		return 0, ""
	case u.Running():
		return max(0, s.since+upTime-waited), ""
	case u.Loops() && u.Result == "success" && waited-s.since >= time.Second: // a worker that pauses between its rounds
		return 0, ""
	case u.Loops():
		limit = restartTime
	case u.Changing() || u.Job != "":
		limit = startTime
	}
	switch left := s.since + limit - waited; {
	case left > 0:
		return left, ""
	case !u.Known():
		return 0, "it ran before, and is gone"
	case u.Active == "inactive":
		return 0, "it ran before, and does not run now"
	}
	return 0, systemd.WhyDown(u, u.Restarts)
}
