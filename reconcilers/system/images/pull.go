package images

import (
	"context"
	"errors"
	"strings"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/system/engines"
)

// Pull downloads an image. platform may be empty.
func (s Store) Pull(ctx context.Context, name, platform string) error {
	args := []string{"pull", "--quiet"}
	if platform != "" {
		args = append(args, "--platform="+platform)
	}
	if err := s.change(ctx, "pull "+name, append(args, "--", name)...); err != nil {
		return &pullError{err, s.Engine}
	}
	return nil
}

// Newest downloads the registry's current image for a tag, once per run. The local tag keeps its old image, because the
// plan is not approved yet. Newest returns the zero Image without `apply --pull`, or if the local image did not come from
// a registry.
func (s Store) Newest(ctx context.Context, name, platform string) (Image, error) {
	return s.newest(ctx, name, platform, false)
}

// NewestOfPulled is like Newest, but also downloads if the local image has no registry digest. Use it for a tag that
// golem has pulled before: docker forgets the digest when the tag is removed, and a rollback restores only the tag.
func (s Store) NewestOfPulled(ctx context.Context, name, platform string) (Image, error) {
	return s.newest(ctx, name, platform, true)
}

func (s Store) newest(ctx context.Context, name, platform string, wasPulled bool) (Image, error) {
	if !s.World.Host.PullsImages || s.World.RollsBack || strings.Contains(name, "@") {
		return Image{}, nil
	}
	return host.Remember(&s.World.Host.Cache, "newest image:"+s.Engine+":"+name, func() func() (Image, error) {
		return sync.OnceValues(func() (Image, error) { return s.pullBesideTag(ctx, name, platform, wasPulled) })
	})()
}

func (s Store) pullBesideTag(ctx context.Context, name, platform string, wasPulled bool) (Image, error) {
	before, err := s.Inspect(ctx, name)
	if err != nil || (before.Digest == "" && !wasPulled) {
		return Image{}, err
	}
	if err := s.Pull(ctx, name, platform); err != nil {
		return Image{}, err
	}
	ctx = context.WithoutCancel(ctx) // an interrupt must not leave the tag moved
	newest, err := s.Inspect(ctx, name)
	return newest, errors.Join(err, s.SetTag(ctx, name, before.ID))
}

// A pullError is a failed download.
type pullError struct {
	error
	engine string
}

func (e *pullError) Unwrap() error { return e.error }

// Retryable returns false if the registry has answered with a refusal, or the disk is full.
func (e *pullError) Retryable() bool {
	return !engines.Says(e.error, "manifest unknown", "not found", "denied", "unauthorized", "no basic auth", "no space left")
}

// Hint returns advice for the user.
func (e *pullError) Hint() string {
	switch {
	case engines.Says(e.error, "no space left"):
		return "free some space; `" + e.engine + " system df` shows how much the images take"
	case e.Retryable():
		return "apply again when the host can reach the registry"
	}
	return "check the image's name and tag; a private registry needs `" + e.engine + " login` as root"
}
