package container

import (
	"context"
	"errors"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/state"
)

// Sweep is a part of the port.ResourceType. It removes the images that golem pulled and that no container needs, and untags the
// old images that it no longer keeps for a rollback.
func (r imageReconciler) Sweep(ctx context.Context, w *port.World) ([]*port.Turn, error) {
	var ofHolds, unneeded []*state.Entry
	var turns []*port.Turn
	for _, entry := range w.Ledger {
		if entry == nil || entry.Sort != imageSort {
			continue
		}
		e, _ := splitResource(w, entry.Resource)
		switch isUninstalled, err := e.isUninstalled(ctx); {
		case err != nil:
			return nil, err
		case isUninstalled:
			turns = append(turns, r.SweepTurn(w, entry.Resource, imageState{}, imageState{}, e.name+" is uninstalled first"))
		case isHolds(entry.Resource):
			ofHolds = append(ofHolds, entry)
		case !w.Needed(host.RecordKey(imageSort, entry.Resource)):
			unneeded = append(unneeded, entry)
		}
	}
	var held []string
	for _, entry := range ofHolds {
		t, kept, err := r.sweepHolds(w, entry)
		if err != nil {
			return nil, err
		}
		turns, held = append(turns, t), append(held, kept...)
	}
	for _, entry := range unneeded {
		t, err := r.sweepImage(ctx, w, entry, held)
		if err != nil {
			return nil, err
		}
		turns = append(turns, t)
	}
	turns = slices.DeleteFunc(turns, func(t *port.Turn) bool { return t == nil })
	slices.SortFunc(turns, func(a, b *port.Turn) int { return strings.Compare(a.Resource, b.Resource) })
	return turns, nil
}

// sweepImage plans to remove an image, or only to drop it from the journal if others use it. It returns nil if a declared
// container may still need the image. An image that is kept for a rollback only loses its ordinary tags.
func (r imageReconciler) sweepImage(ctx context.Context, w *port.World, entry *state.Entry, held []string) (*port.Turn, error) {
	e, _ := splitResource(w, entry.Resource)
	body, now, err := e.lookUp(ctx, entry)
	if errors.As(err, new(*NoEngineError)) {
		return r.SweepTurn(w, entry.Resource, now, now, e.name+" is no longer installed"), nil
	}
	why := ""
	if err == nil && now.There {
		why, err = e.imageUse(ctx, now.ID, body)
	}
	if err != nil {
		return nil, err
	}
	archive, _, former := strings.Cut(entry.Resource, formerImage)
	if former && why != "" && w.Needed(host.RecordKey(imageSort, archive)) {
		return nil, nil // another container declared with this archive still uses the old image
	}
	if why != "" {
		return r.SweepTurn(w, entry.Resource, now, now, why), nil
	}
	to := now
	if now.There {
		to = imageState{}
	}
	for _, n := range body.Taken {
		had, err := e.heir(ctx, n, now.ID)
		if err != nil {
			return nil, err
		}
		if had.ID != "" {
			to, why = imageState{}, port.JoinReasons(why, had.Aside+" gets its name back")
		}
	}
	if now.There && slices.Contains(held, now.ID) {
		why = port.JoinReasons(why, "only its name: golem holds the image for a rollback")
	}
	return r.SweepTurn(w, entry.Resource, now, to, why), nil
}

// TellByProduct is a part of the port.ResourceType. It describes the cleanup of an image for plans and reports.
func (imageReconciler) TellByProduct(t *port.Turn) *port.ByProduct {
	told := &port.ByProduct{Title: "Images golem pulled", Name: host.RecordKey(imageSort, t.Resource), Op: state.Remove}
	if isHolds(t.Resource) {
		told.Title = "Images golem held"
	}
	why := t.Work.(*single.Work[imageState]).Target.Reason
	switch {
	case t.Acts:
		told.Why = why
	case why == "":
		return nil
	default:
		told.Op, told.Why, told.Obstacle = state.Noop, "left as it is: "+why, why
	}
	return told
}

// There is a part of the port.ResourceType. It reports whether an image that golem added still exists after an undo.
func (imageReconciler) There(ctx context.Context, w *port.World, made *state.Entry) (bool, error) {
	e, _ := splitResource(w, made.Resource)
	_, now, err := e.lookUp(ctx, made)
	return now.There, err
}
