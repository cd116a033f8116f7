package port

import (
	"context"
	"time"

	"golem/reconcilers/host"
)

// A UnitQueue holds the stops and restarts that would kill golem itself, until golem has printed its report (ADR 0205).
type UnitQueue interface {
	// WhyQueued explains why a planned stop or restart would kill golem, like "golem runs in ci.service". It returns ""
	// for any other action.
	WhyQueued(ctx context.Context, w *World, effect UnitEffect) (string, error)
	// CheckRestart returns a *UnavailableError if a unit forbids the restart that a trigger plans.
	CheckRestart(ctx context.Context, w *World, unit string) error
	// Queued returns the actions that wait for RunQueued, including those of a killed run.
	Queued(ctx context.Context, h *host.Host) ([]QueuedAction, error)
	// RunQueued has systemd carry out the actions after QueueDelay, and returns them.
	RunQueued(ctx context.Context, h *host.Host) ([]QueuedAction, error)
}

// QueueDelay gives golem time to exit, and the job that has started golem time to record the result.
const QueueDelay = 2 * time.Second

// A QueuedAction is a stop or restart that has not happened yet.
type QueuedAction struct {
	Verb, Unit string
	Along      []string // the running units that go down with Unit
}
