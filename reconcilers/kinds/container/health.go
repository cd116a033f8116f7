package container

import (
	"context"
	"errors"
	"time"

	"golem/reconcilers/port"
	"golem/reconcilers/system/engines"
	"golem/reconcilers/verify/faults"
	"golem/scrolls"
)

// CheckHealth is a part of the port.ResourceType: it fails if the container keeps restarting. A stopped or missing container
// passes, because the plan reports it as drift.
func (reconciler) CheckHealth(ctx context.Context, w *port.World, g *scrolls.Glyph, resource string) error {
	if containerArgumentsOf(g.Attrs).state == "stopped" {
		return nil
	}
	e, name := splitResource(w, resource)
	switch _, isStopped, err := e.program().Daemon(ctx); {
	case isStopped:
		return errors.New(engines.DockerUnit + " does not run")
	case err != nil:
		return err
	}
	all, err := e.named(ctx, name)
	c := byName(all, name)
	if err != nil || c == nil {
		return err
	}
	verdict, err := faults.Watch(ctx, w.Host, c.facts(), faults.Launch(c.Created), func() (faults.Container, error) {
		e.forget()
		all, err := e.named(ctx, name)
		if now := byName(all, name); now != nil {
			c = now // the exit code below must be that of the latest look
			return now.facts(), err
		}
		return faults.Container{}, err
	})
	// Podman has no state "restarting": between two starts, its container has exited.
	isBetweenStarts := verdict == faults.Stopped && c.State.ExitCode != 0 && c.RestartCount > 0 && time.Since(c.facts().Started()).Abs() < faults.ProvenAfter
	hasEndedCleanly := !c.up() && c.State.ExitCode == 0
	isLooping := verdict == faults.Restarting || isBetweenStarts
	if err != nil || hasEndedCleanly || !isLooping {
		return err
	}
	return faults.Join(faults.Fault{Name: name, Problem: string(faults.Restarting), Lines: e.lastLines(ctx, c, g)})
}

func (c *container) facts() faults.Container {
	return faults.Container{Status: c.State.Status, Health: c.State.Health.Status, StartedAt: c.State.StartedAt, Restarts: c.RestartCount}
}
