package container

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	imagestore "golem/reconcilers/system/images"
	"golem/state"
)

// An imageState records whether an image exists, and its id.
type imageState struct {
	There bool   `json:"there,omitempty"`
	ID    string `json:"id,omitempty"`
}

// An imageBody is the journal's description of an image that golem loaded from an archive. A pulled image is found by
// its tag, so its body is empty unless an image from an archive has taken that tag.
type imageBody struct {
	imageMarks
	holds // set only in the journal entry that lists a container's old images for a rollback
	// Names is the number of the image's tags in the archive; nil if unknown.
	Names *int `json:"names,omitempty"`
	// Taken are the tags that loading the archive moves away from other images.
	Taken []takenName `json:"taken,omitempty"`
}

// readBody decodes the journal's entry for an image.
func readBody(entry *state.Entry) (body imageBody, err error) {
	if err = json.Unmarshal(entry.Body, &body); err != nil {
		err = fmt.Errorf("read what is known of the image %s: %w", entry.Resource, err)
	}
	return body, err
}

// lookUp returns the recorded data and the current state of an image that golem added. It prefers the recorded id,
// because the archive may have been deleted or replaced since.
func (e engine) lookUp(ctx context.Context, entry *state.Entry) (body imageBody, now imageState, err error) {
	if body, err = readBody(entry); err != nil {
		return body, now, err
	}
	if isHolds(entry.Resource) {
		now.There, err = e.holdsAny(ctx, holdOwner(entry.Resource), body.ids())
		return body, now, err
	}
	if body.ID == "" {
		now, err = images{}.Look(ctx, e.w, entry.Resource)
		return body, now, err
	}
	id, err := e.markedID(ctx, body.imageMarks)
	return body, imageState{There: id != "", ID: cmp.Or(id, body.ID)}, err
}

// An imageReconciler manages the images that golem pulled for containers, and removes them once no container needs them.
type imageReconciler struct{ single.Reconciler[imageState] }

// images implements single.Resource for images. No glyph declares an image, so the methods for glyphs are never called.
type images struct{ single.ByProduct[imageState] }

func (images) Look(ctx context.Context, w *port.World, resource string) (imageState, error) {
	e, image := splitResource(w, resource)
	id, err := e.imageID(ctx, image)
	return imageState{There: id != "", ID: id}, err
}

func (images) Enact(ctx context.Context, w *port.World, _ port.Store, c single.Change[imageState]) error {
	if isHolds(c.Resource) {
		return changeHolds(ctx, w, c.Step, c.Undo)
	}
	e, image := splitResource(w, c.Resource)
	var body imageBody
	for _, change := range c.Step.Ledger { // removing an image deletes its journal entry, so only change.Before describes the image
		if change.Sort != imageSort || change.Before == nil {
			continue
		}
		var err error
		if body, err = readBody(change.Before); err != nil {
			return err
		}
	}
	_, _, archive := archiveOf(image)
	switch {
	case c.To.There && archive:
		return e.reload(ctx, image, body)
	case c.To.There:
		return e.restorePulled(ctx, image, c.To.ID)
	case archive:
		body.ID = cmp.Or(body.ID, c.From.ID)
	}
	return e.removeImage(ctx, image, body)
}

// restorePulled undoes the removal of a pulled image. If an image with the given id still exists, it tries to tag that
// image instead of pulling.
func (e engine) restorePulled(ctx context.Context, image, id string) error {
	if present, err := e.imageID(ctx, image); err != nil || present != "" {
		return err
	}
	if isTag(image, id) && e.fullName(image) == image {
		if err := e.setTag(ctx, image, id); err != nil {
			return err
		}
	}
	_, _, err := e.pull(ctx, image, nil)
	return err
}

// imageID returns the id of an image, or "" if the engine does not have it. For an archive, it looks for the image inside.
func (e engine) imageID(ctx context.Context, image string) (string, error) {
	if _, _, ok := archiveOf(image); ok {
		inside, err := e.readArchiveOf(image)
		if inside.ID == "" || err != nil {
			return "", err
		}
		return e.markedID(ctx, inside.imageMarks)
	}
	out, err := e.askOnce(ctx, "image", "inspect", "--format", "{{.Id}}", image)
	if e.isEmpty(err) {
		return "", nil
	}
	if isRefusal(err) {
		return "", e.checkReached(ctx)
	}
	return strings.TrimPrefix(strings.TrimSpace(out), "sha256:"), err
}

// markedID returns the engine's id of the image that m identifies, or "" if the engine does not have it.
func (e engine) markedID(ctx context.Context, m imageMarks) (string, error) {
	id, err := e.imageID(ctx, m.ID)
	if id != "" || err != nil || e.name != "docker" {
		return id, err
	}
	if m.Manifest != "" {
		if id, err = e.imageID(ctx, m.Manifest); id != "" || err != nil {
			return id, err
		}
	}
	if inContainerd, err := e.readsOCI(ctx); !inContainerd || err != nil {
		return "", err
	}
	out, err := e.askOnce(ctx, "images", "--all", "--quiet", "--no-trunc")
	ids := strings.Fields(out)
	if len(ids) == 0 || err != nil {
		return "", err
	}
	var all []struct {
		ID, Created string
		RootFS      struct{ Layers []string }
	}
	err = e.askJSON(ctx, "its images", &all, append([]string{"image", "inspect"}, ids...)...)
	for _, i := range all {
		if m.isSame(i.Created, i.RootFS.Layers) {
			return strings.TrimPrefix(i.ID, "sha256:"), nil
		}
	}
	return "", err
}

// isRefusal reports whether the engine ran and exited with a non-zero status.
func isRefusal(err error) bool {
	failed, ok := errors.AsType[*host.CommandError](err)
	return ok && failed.Code > 0
}

// imageLabels returns an image's labels, or nil if the image is gone. Images are immutable, so the result is cached.
func (e engine) imageLabels(ctx context.Context, id string) (labels map[string]string, err error) {
	known := host.Remember(&e.w.Host.Cache, "image labels:"+e.name, func() *sync.Map { return &sync.Map{} })
	if labels, ok := known.Load(id); ok {
		return labels.(map[string]string), nil
	}
	err = e.askJSON(ctx, "the image "+id, &labels, "image", "inspect", "--format", "{{json .Config.Labels}}", id)
	if isRefusal(err) {
		return nil, nil
	}
	if err == nil {
		known.Store(id, labels)
	}
	return labels, err
}

// tags returns an image's ordinary tags, and separately the tags that golem added to keep it for a rollback.
func (e engine) tags(ctx context.Context, id string) (names, holdTags []string, err error) {
	var tags []string
	err = e.askJSON(ctx, "the image "+shortID(id), &tags, "image", "inspect", "--format", "{{json .RepoTags}}", id)
	slices.Sort(tags) // the order differs between engine versions
	names = slices.DeleteFunc(slices.Clone(tags), imagestore.IsHold)
	return names, lists.Without(tags, names), err
}

// pull pulls or loads an image unless the engine has it, and returns a reference for "create" and the image's id.
// The last argument lists the tags that an archive will move away from other images. Those images get a backup tag first.
func (e engine) pull(ctx context.Context, image string, taken []takenName) (from, id string, err error) {
	_, file, archive := archiveOf(image)
	if id, err = e.loadedID(ctx, image); err != nil {
		return "", "", err
	}
	if id == "" {
		if err := e.setAside(ctx, taken); err != nil {
			return "", "", err
		}
		loaded := ""
		if archive && e.name == "docker" {
			loaded, err = e.load(ctx, file)
		} else {
			err = e.do(ctx, "pull "+image, "pull", "--quiet", image)
		}
		if err != nil {
			return "", "", err
		}
		if id, err = e.imageID(ctx, image); err == nil && id == "" {
			if id = loaded; id == "" {
				err = fmt.Errorf("pull %s: %s says that it did, and has no such image", image, e.name)
			}
		}
	}
	if archive {
		image = id
	}
	return image, id, err
}

// load runs "docker load", and returns the name or id that docker prints for the image.
func (e engine) load(ctx context.Context, file string) (string, error) {
	out, err := e.change(ctx, false, "load", "--quiet", "--input", file)
	if err != nil {
		return "", fmt.Errorf("load %s: %w", host.Quoted(file), err)
	}
	_, said, _ := strings.Cut(out, "Loaded image") // ": NAME" or " ID: sha256:…" follows; docker may first print a line about a moved tag
	said, _, _ = strings.Cut(said, "\n")
	_, name, _ := strings.Cut(said, ": ")
	return strings.TrimSpace(name), nil
}

// readsOCI reports whether the engine can load an OCI archive. docker needs the containerd image store for that.
func (e engine) readsOCI(ctx context.Context) (bool, error) {
	if e.name != "docker" {
		return true, nil
	}
	out, err := e.askOnce(ctx, "info", "--format", "{{json .DriverStatus}}")
	return strings.Contains(out, "io.containerd.snapshotter"), err
}

// removeImage removes an image unless it is in use, and restores the tags that it took from other images.
// An archive's image is removed by its tags, because "rmi ID" fails for an image with several tags.
func (e engine) removeImage(ctx context.Context, image string, body imageBody) error {
	find := func() (string, error) { return e.imageID(ctx, image) }
	_, _, archive := archiveOf(image)
	if body.ID != "" {
		find = func() (string, error) { return e.markedID(ctx, body.imageMarks) }
	}
	id, err := find()
	if err != nil {
		return err
	}
	if id != "" {
		if why, err := e.imageUse(ctx, id, body); err != nil || why != "" {
			return err
		}
	}
	if err := e.restoreTags(ctx, body.Taken, id); err != nil || id == "" {
		return err
	}
	names := []string{image}
	if archive || body.ID != "" {
		tags, holdTags, err := e.tags(ctx, id)
		if isOnlyHeld := len(tags) == 0 && len(holdTags) > 0; err != nil || isOnlyHeld {
			return err
		}
		names = tags
		if len(tags) == 0 {
			names = []string{id}
		}
	}
	return e.do(ctx, "remove the image "+image, append([]string{"rmi"}, names...)...)
}

// imageUse returns the reason why an image must stay, or "" if it is unused. An archive's image also stays if somebody
// has added a tag. A pulled image needs no such check, because golem removes only its own tag.
func (e engine) imageUse(ctx context.Context, id string, body imageBody) (string, error) {
	all, err := e.filtered(ctx, "ancestor="+id)
	if err != nil {
		return "", err
	}
	var users []string
	for _, c := range all {
		if left, ok := e.foreseen(c); !ok || left.ID == c.ID { // skip a container that the plan has already removed or replaced
			users = append(users, c.Name)
		}
	}
	switch {
	case len(users) == 1:
		return port.NounNames("container", users) + " is made from it", nil
	case len(users) > 1:
		return port.NounNames("container", users) + " are made from it", nil
	case body.ID == "" || body.Names == nil:
		return "", nil
	}
	tags, _, err := e.tags(ctx, id)
	if err != nil || len(tags) <= *body.Names {
		return "", err
	}
	return "somebody gave it another name: it is called " + phrases.AndList(tags), nil
}
