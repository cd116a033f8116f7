package faults

import (
	"context"
	"slices"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
)

// ProvenAfter is how long a container without a health check must run after a restart, to count as up.
const ProvenAfter = 30 * time.Second

// A Container has the fields of `inspect` that show whether a container works.
type Container struct {
	Status    string // like "running", "restarting" or "exited"
	Health    string // "" without a health check
	StartedAt string
	// Restarts counts the automatic restarts. Docker and Podman reset the count only at a start by hand.
	Restarts int
}

// A State is the verdict on a container. The text of a faulty State describes the fault.
type State string

// The results of Judge.
const (
	Up State = "up"
	// Starting means that the health check has no result yet.
	Starting State = "starting"
	// Unproven means that the container has just restarted. Only time can tell whether it stays up.
	Unproven   State = "just restarted"
	Restarting State = "keeps restarting"
	Unhealthy  State = "unhealthy"
	Paused     State = "paused"
	Stopped    State = "stopped"
)

// Judge is the one rule for whether a container is up, in runs and in `golem status`.
func Judge(c Container, now time.Time) State {
	switch {
	case c.Status == "restarting":
		return Restarting
	case c.Status == "paused":
		return Paused
	case c.Status != "running":
		return Stopped
	case c.Health == "unhealthy":
		return Unhealthy
	case c.Health == "healthy":
		return Up
	case c.Restarts > 0 && now.Sub(c.Started()).Abs() < ProvenAfter:
		return Unproven
	case c.Health == "starting":
		return Starting
	}
	return Up
}

// Started returns the time of the container's last start, or the zero time.
func (c Container) Started() time.Time {
	started, _ := time.Parse(time.RFC3339Nano, c.StartedAt)
	return started
}

// Launch returns the latest of the host's boot and some other times at which a container or its dependencies were started.
func Launch(starts ...time.Time) time.Time {
	return slices.MaxFunc(append(starts, proc.Start(1)), time.Time.Compare)
}

// isInSlowLoop reports whether a container has restarted often, and again lately, although it may be up between two crashes.
// The restarts soon after its launch are no loop: a server often exits until its database is ready.
func (c Container) isInSlowLoop(launch, now time.Time) bool {
	const fewRestarts, lately, startUp = 3, 5 * time.Minute, 2 * time.Minute
	return c.Restarts > fewRestarts && now.Sub(c.Started()).Abs() < lately && c.Started().Sub(launch) > startUp
}

// Watch judges a container for `golem status`. It watches an Unproven container until that restarts again or has stayed up,
// which takes at most ProvenAfter. launch comes from Launch, and inspect returns the container's present state.
func Watch(ctx context.Context, h *host.Host, first Container, launch time.Time, inspect func() (Container, error)) (State, error) {
	const interval = time.Second
	if first.Status == "running" && first.isInSlowLoop(launch, time.Now()) {
		return Restarting, nil
	}
	verdict := Judge(first, time.Now())
	for waited := time.Duration(0); verdict == Unproven && waited <= ProvenAfter; waited += interval {
		if err := h.Wait(ctx, interval); err != nil {
			return verdict, err
		}
		now, err := inspect()
		if err != nil {
			return verdict, err
		}
		if now.Restarts > first.Restarts {
			return Restarting, nil
		}
		verdict = Judge(now, time.Now())
	}
	return verdict, nil
}
