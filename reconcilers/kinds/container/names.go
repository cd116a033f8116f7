package container

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/state"
)

// Loading an archive moves its tags away from the images that had them. docker may delete an image without tags, and
// "image prune" always does. So golem first gives such an image the backup tag NAME.found, and restores the original tag
// when it removes the archive's image. Only "apply --pull" moves a tag by a pull: see choose_image.go.

// A takenName is a tag that loading an archive moves away from another image.
type takenName struct {
	Name string `json:"name"`
	// From are the tag's previous images, newest first. There are several if earlier archives moved the same tag.
	From []asideImage `json:"from"`
}

// An asideImage is an image that lost a tag to an archive, with its backup tag.
type asideImage struct {
	ID    string `json:"id"`
	Aside string `json:"aside"`
}

// fullName returns an archive's tag as the engine stores it. podman prefixes "localhost/" if the tag has no registry.
func (e engine) fullName(name string) string {
	registry, _, found := strings.Cut(name, "/")
	hasRegistry := found && (registry == "localhost" || strings.ContainsAny(registry, ".:"))
	if e.name != "podman" || hasRegistry {
		return name
	}
	return "localhost/" + name
}

// willTake returns those of an archive's tags that already name an image, and chooses a backup tag for each such image.
func (e engine) willTake(ctx context.Context, names []string) (all []takenName, err error) {
	for _, name := range names {
		n := takenName{Name: e.fullName(name)}
		id, err := e.imageID(ctx, n.Name)
		if err != nil {
			return nil, err
		}
		if id == "" {
			continue
		}
		had := asideImage{id, asideName(n.Name)}
		entry, body, err := e.madeEntry(ctx, id)
		if err != nil {
			return nil, err
		}
		other := ""
		if entry == nil {
			if other, err = e.imageID(ctx, had.Aside); err != nil {
				return nil, err
			}
		}
		if entry != nil || other != "" {
			had.Aside = n.Name + "." + shortID(id)
		}
		n.From = []asideImage{had}
		for _, before := range body.Taken {
			if before.Name == n.Name {
				n.From = append(n.From, before.From...)
			}
		}
		all = append(all, n)
	}
	return all, nil
}

// madeEntry returns the journal's entry for an image id, or nil if golem did not pull or load that image.
func (e engine) madeEntry(ctx context.Context, id string) (*state.Entry, imageBody, error) {
	for _, entry := range e.w.Ledger {
		if entry == nil || entry.Sort != imageSort || !strings.HasPrefix(entry.Resource, e.name+":") {
			continue
		}
		body, now, err := e.lookUp(ctx, entry)
		if err != nil || (now.There && now.ID == id) {
			return entry, body, err
		}
	}
	return nil, imageBody{}, nil
}

// setAside adds the backup tags to images that are about to lose a tag to an archive.
func (e engine) setAside(ctx context.Context, taken []takenName) error {
	for _, n := range taken {
		for _, had := range n.From {
			id, err := e.namedID(ctx, had.ID)
			if err == nil && id != "" {
				err = e.do(ctx, "keep the image that is called "+n.Name, "tag", id, had.Aside)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// heir returns the image that gets a tag back when golem removes the image that took the tag (its id is taker). It returns
// the zero value if all images that had the tag are gone, or if somebody has moved the tag elsewhere.
func (e engine) heir(ctx context.Context, n takenName, taker string) (asideImage, error) {
	now, err := e.imageID(ctx, n.Name)
	if err != nil {
		return asideImage{}, err
	}
	for _, had := range n.From {
		id, err := e.namedID(ctx, had.ID)
		if err != nil {
			return asideImage{}, err
		}
		mayRetag := now == "" || now == taker || now == id
		if id != "" && mayRetag {
			return had, nil
		}
	}
	return asideImage{}, nil
}

// restoreTags returns tags to the images that had them before an archive was loaded, and removes the backup tags.
// taker is the id of the archive's image. restoreTags is idempotent.
func (e engine) restoreTags(ctx context.Context, taken []takenName, taker string) error {
	for _, n := range taken {
		had, err := e.heir(ctx, n, taker)
		if err != nil {
			return err
		}
		if had.ID == "" {
			continue
		}
		now, err := e.imageID(ctx, n.Name)
		if err == nil && now != had.ID {
			err = e.do(ctx, "give the image "+had.Aside+" its name back", "tag", had.ID, n.Name)
		}
		if err != nil {
			return err
		}
		aside, err := e.imageID(ctx, had.Aside)
		if err == nil && aside == had.ID { // the image has both tags now, so rmi only untags it
			err = e.do(ctx, "remove the name "+had.Aside, "rmi", had.Aside)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// reload loads an image from its archive again, to undo its removal. If somebody has given one of the archive's tags to
// another image, that image keeps the tag.
func (e engine) reload(ctx context.Context, image string, body imageBody) error {
	if body.ID != "" {
		id, idErr := e.markedID(ctx, body.imageMarks)
		isArchiveChanged, err := e.needsID(ctx, image, id) // an unchanged archive is loaded even if the image still exists, to restore its tags
		if err := cmp.Or(idErr, err); err != nil || isArchiveChanged {
			return err
		}
	}
	inside, err := e.readArchiveOf(image)
	if err != nil {
		return err
	}
	if inside.ID == "" || (body.ID != "" && inside.ID != body.ID) {
		return &port.GoneError{What: "load the image of " + image + " again"}
	}
	if id, err := e.loadedID(ctx, image); id != "" || err != nil {
		return err
	}
	others, err := e.willTake(ctx, inside.names)
	if err != nil {
		return err
	}
	others = slices.DeleteFunc(others, func(n takenName) bool {
		return slices.ContainsFunc(body.Taken, func(had takenName) bool {
			return had.Name == n.Name && slices.ContainsFunc(had.From, func(i asideImage) bool { return i.ID == n.From[0].ID })
		})
	})
	_, id, err := e.pull(ctx, image, slices.Concat(body.Taken, others))
	if err != nil {
		return err
	}
	return e.restoreTags(ctx, others, id)
}
