package container

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	imagestore "golem/reconcilers/system/images"
	"golem/state"
)

// When a container gets another image, golem keeps the old image under an extra tag, called a hold, so that a rollback
// needs no registry. One journal entry lists all holds of a container. They are only released at the end of a run, so
// the undo of a failed change still finds its image.

// holdSuffix ends the name of the journal entry for a container's old images, as in "podman:web, earlier images".
// That cannot collide with the entry of an image, because image names have no spaces.
const holdSuffix = ", earlier images"

// holds is the journal's list of a container's old images, which golem keeps under extra tags for a rollback.
type holds struct {
	Held imagestore.History `json:"held,omitempty"`
	// Expired are the ids of images that are too old to keep. The next cleanup at the end of a run untags them.
	Expired []string `json:"expired,omitempty"`
}

func (h holds) ids() []string { return lists.Union(h.Held.IDs(), h.Expired) }

func isHolds(resource string) bool { return strings.HasSuffix(resource, holdSuffix) }

// holdOwner returns the name, like "container.web", that identifies a container in the tags that keep its old images.
func holdOwner(resource string) string {
	_, name, _ := strings.Cut(strings.TrimSuffix(resource, holdSuffix), ":")
	return Sort + "." + name
}

// holdsAny reports whether any of the given images is still tagged for a rollback of owner, like "container.web".
func (e engine) holdsAny(ctx context.Context, owner string, ids []string) (bool, error) {
	for _, id := range ids {
		if held, err := e.imageID(ctx, imagestore.HoldTag(owner, id)); err != nil || held != "" {
			return held != "", err
		}
	}
	return false, nil
}

// readHolds decodes the journal's list of the old images that golem keeps for a container. The entry may be nil.
func readHolds(entry *state.Entry) (holds, error) {
	if entry == nil {
		return holds{}, nil
	}
	body, err := readBody(entry)
	return body.holds, err
}

func (e engine) store() imagestore.Store { return imagestore.Store{World: e.w, Engine: e.name} }

// recordHold adds a container's outgoing image to the journal's list of images to keep for a rollback.
func (e engine) recordHold(t *port.Turn, c change) error {
	replaced := cmp.Or(c.From.Image, c.Left.Image)
	replacesOwn := len(t.Set) > 0 && c.Left.Make != "" && (c.From.Make == c.Left.Make || !c.From.There())
	if !replacesOwn || replaced == "" || replaced == c.To.Image {
		return nil
	}
	if old := containerArgumentsOf(t.OnlyLayer().Glyph.Attrs).image; !isTag(old, replaced) && !e.hasPulled(old) {
		return nil // golem's tag could be the only tag of somebody else's image, and removing it later would delete the image
	}
	before, err := readHolds(e.w.Ledger[host.RecordKey(imageSort, c.Resource+holdSuffix)])
	if err != nil {
		return err
	}
	history := before.Held
	if slices.Contains(before.ids(), c.To.Image) { // the container returns to an old image: list it as recent, so that the cleanup keeps it
		history = history.With([]string{c.To.Image})
	}
	history = history.With([]string{replaced})
	port.SetLedgerEntry(t, e.w, imageSort, c.Resource+holdSuffix, &holds{history, lists.Without(before.ids(), history.IDs())})
	return nil
}

// changeHolds tags the images that the step adds to a container's list of rollback images, or untags those that it drops.
// An undo does the reverse.
func changeHolds(ctx context.Context, w *port.World, s *state.Step, isUndo bool) error {
	i := slices.IndexFunc(s.Ledger, func(c state.LedgerChange) bool { return c.Sort == imageSort && isHolds(c.Resource) })
	if i < 0 {
		return nil
	}
	from, fromErr := readHolds(s.Ledger[i].Before)
	to, toErr := readHolds(s.Ledger[i].After)
	if err := cmp.Or(fromErr, toErr); err != nil {
		return err
	}
	if isUndo {
		from, to = to, from
	}
	e, _ := splitResource(w, s.Ledger[i].Resource)
	owner := holdOwner(s.Ledger[i].Resource)
	defer e.forget()
	released := lists.Without(from.ids(), to.ids())
	if len(released) == 0 {
		return e.store().Hold(ctx, owner, to.ids())
	}
	for _, id := range released {
		if err := e.release(ctx, imagestore.HoldTag(owner, id), id); err != nil && !errors.As(err, new(*NoEngineError)) {
			return err
		}
	}
	return nil
}

// release removes the tag that kept an image for a rollback. It also deletes the image if no other tag or container uses it.
func (e engine) release(ctx context.Context, tag, id string) error {
	if there, err := e.imageID(ctx, id); err != nil || there == "" {
		return err
	}
	names, holdTags, err := e.tags(ctx, id)
	if err != nil || !slices.Contains(holdTags, tag) {
		return err
	}
	doing := "release the image " + shortID(id)
	if len(names)+len(holdTags) > 1 {
		return e.do(ctx, doing, "rmi", tag)
	}
	users, err := e.askList(ctx, "--filter=ancestor="+id)
	switch {
	case err != nil:
		return err
	case len(users) > 0 && e.name == "podman":
		return e.do(ctx, doing, "untag", id, tag)
	case slices.ContainsFunc(users, listed.isRunning): // docker never deletes the image of a running container
		return e.do(ctx, doing, "rmi", "--force", tag)
	}
	if err := e.store().SetTag(ctx, tag, ""); err != nil || len(users) > 0 {
		return err
	}
	return e.store().SetTag(ctx, id, "") // docker keeps an image without tags while it has its registry's digest
}

// sweepHolds plans to untag the old images that a container no longer needs for a rollback: the expired images, or all
// if the container has left the scroll. The Turn is nil if there are none. The second result has the ids that stay tagged.
func (r imageReconciler) sweepHolds(w *port.World, entry *state.Entry) (_ *port.Turn, kept []string, _ error) {
	before, err := readHolds(entry)
	if err != nil {
		return nil, nil, err
	}
	resource := strings.TrimSuffix(entry.Resource, holdSuffix)
	isStillManaged := w.Applying && w.Record(Sort, resource) != nil // the container is still in the journal, perhaps because removing it failed
	if isStillManaged || w.Needed(host.RecordKey(Sort, resource)) {
		kept = before.Held.IDs()
	}
	var released []string
	for _, id := range lists.Without(before.ids(), kept) {
		released = append(released, shortID(id))
	}
	if len(released) == 0 {
		return nil, kept, nil
	}
	t := r.SweepTurn(w, entry.Resource, imageState{There: true}, imageState{}, "golem no longer holds "+phrases.AndList(released)+" for a rollback")
	if len(kept) > 0 { // SweepTurn has deleted the journal's whole list, so write the remaining images back
		t.Step.Ledger, w.Ledger[host.RecordKey(imageSort, entry.Resource)] = nil, entry
		port.SetLedgerEntry(t, w, imageSort, entry.Resource, &holds{Held: before.Held})
	}
	return t, kept, nil
}

// namedID returns an image's id. It returns "" if the image is missing, or has only the tags that keep it for a rollback.
func (e engine) namedID(ctx context.Context, image string) (string, error) {
	id, err := e.imageID(ctx, image)
	if err != nil || id == "" {
		return "", err
	}
	names, holdTags, err := e.tags(ctx, id)
	if len(names) == 0 && len(holdTags) > 0 {
		return "", err
	}
	return id, err
}

// loadedID returns the id of a declared image, or "" if it must be pulled or loaded. An archive's image that has only
// golem's rollback tags must be loaded again, to regain its own tags.
func (e engine) loadedID(ctx context.Context, image string) (string, error) {
	if _, _, isArchive := archiveOf(image); isArchive {
		return e.namedID(ctx, image)
	}
	return e.imageID(ctx, image)
}
