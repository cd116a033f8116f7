package container

import (
	"context"
	"strings"

	"golem/reconcilers/port"
	"golem/state"
)

// Halt is a part of the port.ResourceType. It removes a container that the step created, or stops a container that the step started.
func (r reconciler) Halt(ctx context.Context, w *port.World, _ port.Store, s *state.Step) error {
	c, acts, err := r.Inverse(s)
	if err != nil || !acts {
		return err
	}
	defer w.Forget()
	w.Forget()
	o, err := newOperation(ctx, w, c)
	if err != nil {
		return err
	}
	there := byMark(o.all, c.From.Make)
	createdByStep := there != nil && c.From.Make != c.To.Make
	if createdByStep && there.ID != c.To.Aside && there.ID != c.To.ID {
		return o.remove(ctx, there)
	}
	if there == nil && c.From.ID == c.To.ID { // the step did not create the container
		there = byID(o.all, c.To.ID)
	}
	if there == nil || c.To.Running {
		return nil
	}
	return o.stop(ctx, there)
}

// Undo implements port.Reconciler. It also removes an image that the step pulled.
func (r reconciler) Undo(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	gone := r.Reconciler.Undo(ctx, w, store, s)
	if gone != nil && !port.IsGone(gone) {
		return gone
	}
	for _, change := range s.Ledger {
		isEarlierImage := isHolds(change.Resource) || strings.Contains(change.Resource, formerImage)
		if change.Sort != imageSort || change.After == nil || isEarlierImage {
			continue
		}
		e, image := splitResource(w, change.Resource)
		if _, _, archive := archiveOf(image); change.Before != nil && !archive {
			continue
		}
		body, err := readBody(change.After)
		if err != nil {
			return err
		}
		if err := e.removeImage(ctx, image, body); err != nil {
			return err
		}
	}
	return gone
}

// Stays returns a warning if a rollback has to recreate the container, because its writable layer cannot be restored.
func (containers) Stays(c change, whole bool) string {
	if !whole || c.To.Make == "" || c.To.Make == c.From.Make {
		return ""
	}
	return "it is made anew: the writable layer of the old one is lost"
}
