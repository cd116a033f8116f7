package container

import (
	"context"
	"errors"

	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
)

// ReadBack implements port.Reconciler.
func (r reconciler) ReadBack(ctx context.Context, w *port.World, reading *port.Reading) error {
	c, acts, err := r.ChangeOf(reading)
	if err != nil || !acts {
		return err
	}
	e, name := splitResource(w, c.Resource)
	all, err := e.named(ctx, name)
	if err != nil {
		return unlessNoEngine(err)
	}
	thing, now := "the container "+name, byName(all, name)
	staysTheSame := now != nil && now.ID == c.From.ID && now.ID == c.To.ID
	shouldReturn := !c.From.There() && c.To.There() && c.To.Name == ""
	shouldGo := c.From.Make != "" && c.From.Make != c.To.Make
	shouldStop, shouldStart := c.From.Running && !c.To.Running, !c.From.Running && c.To.Running
	switch {
	case shouldReturn && now == nil:
		reading.Add(thing, readback.StillMissing)
	case shouldGo && now != nil && now.mark() == c.From.Make:
		reading.Add(thing, readback.StillThere)
	case shouldStop && staysTheSame && now.up():
		reading.Add(thing, readback.StillRunning)
	case shouldStart && staysTheSame && !now.up():
		reading.Add(thing, readback.StillStopped)
	}
	return nil
}

// ReadBack implements port.Reconciler.
func (r networkReconciler) ReadBack(ctx context.Context, w *port.World, reading *port.Reading) error {
	c, acts, err := r.ChangeOf(reading)
	if err != nil || !acts {
		return err
	}
	now, err := networks{}.Look(ctx, w, c.Resource)
	_, name := splitResource(w, c.Resource)
	switch {
	case err != nil:
	case !now.There() && !c.From.There() && c.To.There():
		reading.Add("the network "+name, readback.StillMissing)
	case c.From.Make != "" && c.From.Make != c.To.Make && now.Make == c.From.Make:
		reading.Add("the network "+name, readback.StillThere)
	}
	return unlessNoEngine(err)
}

// unlessNoEngine returns err, or nil if the engine is not installed: the undo of an older step may have removed it.
func unlessNoEngine(err error) error {
	if errors.As(err, new(*NoEngineError)) {
		return nil
	}
	return err
}
