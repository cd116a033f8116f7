package images

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/system/engines"
)

// holdRepository is the repository of the tags that golem adds to keep ("hold") images for a rollback. `image prune`
// would otherwise delete an image once its usual tag points at a newer image.
const holdRepository = "localhost/golem-held"

// heldVersions is how many recent versions of a glyph keep their images on the host, for a rollback.
const heldVersions = 3

// A History has the ids of the images of a glyph's last versions, oldest first. The journal stores it.
type History [][]string

// With returns the history with the given image ids as its newest version. It keeps only the last heldVersions versions.
func (h History) With(ids []string) History {
	if len(ids) == 0 {
		return h
	}
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	next := append(slices.DeleteFunc(slices.Clone(h), func(old []string) bool { return slices.Equal(old, ids) }), ids)
	return next[max(0, len(next)-heldVersions):]
}

// IDs lists the images of all versions.
func (h History) IDs() []string { return slices.Concat(h...) }

// Hold tags images for an owner, like "compose.wiki". It skips the images that the engine no longer has.
func (s Store) Hold(ctx context.Context, owner string, ids []string) error {
	tags, err := s.tags(ctx)
	if err != nil {
		return err
	}
	return s.hold(ctx, owner, ids, tags)
}

// HoldOnly tags the given images for an owner, like "compose.wiki", and removes that owner's tags from all other images.
// Docker or podman then deletes those that have no other tag and no container.
func (s Store) HoldOnly(ctx context.Context, owner string, ids []string) error {
	tags, err := s.tags(ctx)
	if err == nil {
		err = s.hold(ctx, owner, ids, tags)
	}
	if err != nil {
		return err
	}
	for _, tag := range slices.Sorted(maps.Keys(tags)) {
		if id := tags[tag]; tag == HoldTag(owner, id) && !slices.Contains(ids, id) {
			if err := s.untag(ctx, tag); err != nil {
				return err
			}
		}
	}
	return nil
}

// Release removes the image tags that golem added for a project or container that is being removed. The given images,
// which it used last, stay tagged if they have no other tag: an undo needs them, and they would be deleted.
func (s Store) Release(ctx context.Context, owner string, last []string) error {
	tags, err := s.tags(ctx)
	if err != nil {
		return err
	}
	hasName := map[string]bool{}
	for tag, id := range tags {
		hasName[id] = hasName[id] || !IsHold(tag)
	}
	return s.HoldOnly(ctx, owner, slices.DeleteFunc(slices.Clone(last), func(id string) bool { return hasName[id] }))
}

// IsHold reports whether an image's name is one of golem's extra tags.
func IsHold(name string) bool { return strings.HasPrefix(name, holdRepository+":") }

// HoldTag returns the tag that protects an image from pruning on behalf of an owner, like "compose.wiki".
func HoldTag(owner, id string) string {
	const maxOwner = 110 // a tag has at most 128 characters
	return holdRepository + ":" + owner[:min(len(owner), maxOwner)] + "." + ShortID(id)
}

func (s Store) hold(ctx context.Context, owner string, ids []string, tags map[string]string) error {
	for _, id := range ids {
		tag := HoldTag(owner, id)
		if id == "" || tags[tag] == id {
			continue
		}
		err := s.change(ctx, "hold the image "+ShortID(id), "tag", id, tag)
		if err != nil && !engines.Says(err, "no such image", "image not known") {
			return err
		}
		tags[tag] = id
	}
	return nil
}

// tags maps every tag in the store to its image's id.
func (s Store) tags(ctx context.Context) (map[string]string, error) {
	out, err := s.program().Query(ctx, "images", "--no-trunc", "--format={{.Repository}}:{{.Tag}} {{.ID}}")
	if err != nil {
		return nil, fmt.Errorf("list the images: %w", err)
	}
	tags := map[string]string{}
	for line := range strings.Lines(out) {
		if tag, id, _ := strings.Cut(strings.TrimSpace(line), " "); !strings.Contains(tag, "<none>") {
			tags[tag] = strings.TrimPrefix(id, "sha256:")
		}
	}
	return tags, nil
}
