package container

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/state"
)

// A tagMove records that golem points the tag Name at another image. Before and After are image ids; Before is "" for a new tag.
type tagMove struct {
	Name   string `json:"name"`
	Before string `json:"before,omitempty"`
	After  string `json:"after"`
}

// An imageChoice is the image that a rollback or --pull selects. The zero value selects the tag's present image.
type imageChoice struct {
	id   string
	tag  tagMove
	gone string // the id of an earlier image that a rollback cannot bring back
}

// currentImage returns the id of the container's image. If somebody removed the container, the journal has that id.
func (t *turn) currentImage() string { return cmp.Or(t.v.Now.Image, t.v.Left.Image) }

// chooseImage selects the container's image for a rollback or --pull, and stores it in t.choice. Other runs skip the query.
func (t *turn) chooseImage(ctx context.Context) (err error) {
	switch {
	case t.args.image == "":
	case t.w.RollsBack:
		t.choice, err = t.earlierImage(ctx)
	case t.w.Host.PullsImages:
		t.choice, err = t.newestImage(ctx)
	}
	return err
}

// changesImage reports whether a rollback or --pull needs a new container, even for an unchanged glyph.
func (t *turn) changesImage() bool {
	wanted := cmp.Or(t.choice.id, t.choice.gone)
	return wanted != "" && wanted != t.currentImage()
}

// newestImage downloads the image that the declared tag names in the registry. The local tag still names the old image.
func (t *turn) newestImage(ctx context.Context) (imageChoice, error) {
	present, err := t.e.imageID(ctx, t.args.image)
	if err != nil || present == "" {
		return imageChoice{}, err
	}
	name, err := t.e.storedTag(ctx, t.args.image, present)
	if isLocal := name == "" || strings.HasPrefix(name, "localhost/"); err != nil || isLocal {
		return imageChoice{}, err
	}
	download := t.e.store().Newest
	if t.e.hasPulled(t.args.image) {
		download = t.e.store().NewestOfPulled
	}
	newest, err := download(ctx, name, "")
	if err != nil {
		return imageChoice{}, t.e.unavailable(ctx, err)
	}
	choice := imageChoice{id: newest.ID}
	if newest.ID != "" && newest.ID != present {
		choice.tag = tagMove{Name: name, Before: present, After: newest.ID}
	}
	return choice, nil
}

// earlierImage selects the image that the container had in the revision to which a rollback returns. If golem has moved
// or removed the declared tag since, the result also restores that tag.
func (t *turn) earlierImage(ctx context.Context) (imageChoice, error) {
	earlier, moved, err := t.readUndoneSteps()
	if err != nil || earlier == "" {
		return imageChoice{}, err
	}
	held, err := t.e.imageID(ctx, earlier)
	if err != nil || held == "" {
		return imageChoice{gone: earlier}, err
	}
	choice := imageChoice{id: earlier}
	present, err := t.e.imageID(ctx, t.args.image)
	switch {
	case err != nil:
	case present == "":
		choice.tag.After = earlier
		choice.tag.Name, err = t.e.storedTag(ctx, t.args.image, earlier)
	case present == moved.After && moved.Before != "":
		held, err = t.e.imageID(ctx, moved.Before)
		choice.tag = tagMove{Name: moved.Name, Before: present, After: cmp.Or(held, earlier)}
	}
	return choice, err
}

// readUndoneSteps reads the container's journal entries that a rollback undoes. It returns the image id from before the
// oldest entry, and the net move of the declared tag. Both are empty for entries by golem 1.2 and older.
func (t *turn) readUndoneSteps() (earlier string, moved tagMove, _ error) {
	for _, s := range slices.Backward(t.w.StepsSince(Sort, t.v.Resource)) { // newest first, so that the values of the oldest journal entry remain
		undo, _, err := Reconciler.Inverse(s)
		if err != nil {
			return "", moved, err
		}
		before, after := undo.To, undo.From
		if s.Status != state.Done || before.Make == after.Make {
			continue
		}
		if !before.There() && s.Before != nil { // somebody had removed the container
			if err := json.Unmarshal(s.Before.After, &before); err != nil {
				return "", moved, fmt.Errorf("read the record of the container %s: %w", t.name, err)
			}
		}
		earlier = before.Image
		if after.Tag.Name != "" && containerArgumentsOf(undo.Glyph.Attrs).image == t.args.image {
			moved = tagMove{Name: after.Tag.Name, Before: after.Tag.Before, After: cmp.Or(moved.After, after.Tag.After)}
		}
	}
	return earlier, moved, nil
}

// planImage sets the image of a new container. If the scroll's diff would not reveal an image change, it returns a text
// for the plan, like "a new image: ID → ID". The argument is the id to which the declared image resolves now, or "".
func (t *turn) planImage(present string) (note string) {
	current, next := t.currentImage(), cmp.Or(t.choice.id, present)
	t.to.To.Image, t.to.To.Tag, t.to.FollowsSource = next, t.choice.tag, t.changesImage()
	isSameName := t.v.Old != nil && containerArgumentsOf(t.v.Old.Attrs).image == t.args.image
	ids := shortID(current) + " → " + shortID(next)
	switch {
	case t.choice.gone != "":
		note = "its earlier image " + shortID(t.choice.gone) + " is gone from this host"
		if present != "" {
			t.to.Irreversible = append(t.to.Irreversible, note+", so it gets the image "+shortID(present))
		}
		return note
	case next == current, next == "":
		return ""
	case t.w.RollsBack && t.choice.id != "":
		return "back to the image " + shortID(next)
	case current == "", !isSameName:
		return ""
	case t.choice.id != "":
		return "a new image: " + ids
	}
	return "it also takes the present image of that name: " + ids
}

// isTag reports whether an image reference is a tag like "nginx:1", and not an archive, a digest or a prefix of the given id.
func isTag(image, id string) bool {
	_, _, isArchive := archiveOf(image)
	return !isArchive && !strings.Contains(image, "@") && !strings.HasPrefix(id, strings.TrimPrefix(image, "sha256:"))
}

// storedTag returns the full name of a declared tag, like "docker.io/library/nginx:1" for "nginx:1", or "" if there is
// none. It searches the tags of the image with the given id, because "podman tag" would put a short name under localhost/.
func (e engine) storedTag(ctx context.Context, image, id string) (string, error) {
	switch {
	case !isTag(image, id):
		return "", nil
	case e.fullName(image) == image:
		return image, nil
	}
	tags, _, err := e.tags(ctx, id)
	for _, tag := range tags {
		if strings.HasSuffix("/"+tag, "/"+image) || strings.HasSuffix(tag, "/"+image+":latest") {
			return tag, nil
		}
	}
	return "", err
}

// hasPulled reports whether golem pulled or loaded a declared image.
func (e engine) hasPulled(image string) bool {
	return e.w.Ledger[host.RecordKey(imageSort, e.name+":"+image)] != nil
}

// setTag points a tag at an image. It does nothing if that image is gone.
func (e engine) setTag(ctx context.Context, name, id string) error {
	if there, err := e.imageID(ctx, id); err != nil || there == "" {
		return err
	}
	return e.do(ctx, "tag the image "+name, "tag", id, name)
}

// moveTag points a tag at the planned image, if the change asks for that. An undo points the tag at its previous image,
// unless somebody else has moved it since.
func (o *operation) moveTag(ctx context.Context) error {
	if move := o.To.Tag; !o.Reverse && move.Name != "" {
		return o.e.setTag(ctx, move.Name, move.After)
	}
	move := o.From.Tag
	if !o.Undo || move.Before == "" { // a new tag has no previous image to return to; Undo removes such a tag
		return nil
	}
	if present, err := o.e.imageID(ctx, move.Name); err != nil || present != move.After {
		return err
	}
	return o.e.setTag(ctx, move.Name, move.Before)
}

// needsID reports whether the image with the given id still exists, but the declared name no longer resolves to it.
func (e engine) needsID(ctx context.Context, image, id string) (bool, error) {
	if id == "" {
		return false, nil
	}
	if present, err := e.imageID(ctx, image); err != nil || present == id {
		return false, err
	}
	there, err := e.imageID(ctx, id)
	return there != "", err
}
