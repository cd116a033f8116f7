// Package images reads, pulls and tags the images of docker and podman, and holds the images that an undo may need.
// The kinds compose and container share it.
package images

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/engines"
)

// A Store is the image store of one engine.
type Store struct {
	World  *port.World
	Engine string // "docker" or "podman"
}

func (s Store) program() engines.Engine {
	return engines.Engine{Host: s.World.Host, Name: s.Engine, Timeout: s.World.Timeout}
}

// An Image identifies an image independently of its tags. The journal stores it.
type Image struct {
	ID string `json:"id,omitempty"` // hex, without "sha256:"; "" if there is no such image
	// Digest is a reference like "nginx@sha256:…", by which a registry may still serve the image. A local build has none.
	Digest string `json:"digest,omitempty"`
}

// ShortID abbreviates an image's id, as the engines do.
func ShortID(id string) string { return id[:min(len(id), 12)] }

// Inspect returns the image with a name or id, or the zero Image if the engine does not have it.
func (s Store) Inspect(ctx context.Context, name string) (Image, error) {
	id, digests, err := s.inspect(ctx, name)
	if err != nil {
		return Image{}, err
	}
	digest, err := s.registryDigest(ctx, id, digests)
	return Image{ID: id, Digest: digest}, err
}

// inspect returns an image's id and its RepoDigests. The id is "" if the engine does not have the image.
func (s Store) inspect(ctx context.Context, name string) (id string, digests []string, _ error) {
	out, err := s.program().Query(ctx, "image", "inspect", "--", name)
	if engines.Says(err, "no such image", "no such object", "image not known") {
		return "", nil, nil
	}
	var found [1]struct {
		ID          string
		RepoDigests []string
	}
	if err == nil {
		err = json.Unmarshal([]byte(out), &found)
	}
	if err != nil {
		return "", nil, fmt.Errorf("inspect the image %s: %w", name, err)
	}
	return strings.TrimPrefix(found[0].ID, "sha256:"), found[0].RepoDigests, nil
}

// SetTag makes a name refer to an image. An empty id removes the name, unless a container needs it.
func (s Store) SetTag(ctx context.Context, name, id string) error {
	now, _, err := s.inspect(ctx, name)
	switch {
	case err != nil || now == id:
		return err
	case id == "":
		return s.untag(ctx, name)
	}
	return s.change(ctx, "tag the image "+name, "tag", id, name)
}

// untag removes a tag. Removing an image's last tag deletes the image, which docker and podman refuse while it is in use.
func (s Store) untag(ctx context.Context, name string) error {
	err := s.change(ctx, "remove the image "+name, "rmi", "--", name)
	if engines.Says(err, "conflict", "in use") {
		return nil
	}
	return err
}

func (s Store) change(ctx context.Context, doing string, args ...string) error {
	if _, err := s.program().Change(ctx, false, args...); err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	return nil
}
