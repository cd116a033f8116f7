package images

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
)

// sourceLabel begins the label that containerd's content gets when docker pulls or pushes it.
const sourceLabel = "containerd.io/distribution.source."

// registryDigest chooses Image.Digest among an image's RepoDigests. With the containerd image store, docker makes up one
// for each tag from the image's id, also for a local build. In the other stores, an id is never a digest.
func (s Store) registryDigest(ctx context.Context, id string, digests []string) (string, error) {
	i := slices.IndexFunc(digests, func(digest string) bool { return !strings.HasPrefix(digest, holdRepository+"@") })
	if i < 0 {
		return "", nil
	}
	if !strings.HasSuffix(digests[i], "@sha256:"+id) {
		return digests[i], nil
	}
	ctr, err := s.ctrCommand(ctx)
	if err != nil {
		return "", err
	}
	out, err := s.World.Host.Query(ctx, s.World.Timeout, append(ctr, "content", "ls", "digest==sha256:"+id)...)
	if err != nil {
		cause, _ := host.Diagnose(err)
		s.World.Host.Unanswered.AddNote("golem cannot tell docker's local builds from pulled images, and takes all for pulled, because containerd's ctr failed: %s", cause)
		return digests[i], ctx.Err()
	}
	if !strings.Contains(string(out.Stdout), sourceLabel) {
		return "", nil
	}
	return digests[i], nil
}

// ctrCommand returns the first words of a command for the containerd that keeps docker's images.
func (s Store) ctrCommand(ctx context.Context) ([]string, error) {
	out, err := s.program().Query(ctx, "info", "--format={{json .}}")
	var info struct {
		Containerd struct { // since docker 27
			Address    string
			Namespaces struct{ Containers string }
		}
	}
	if err == nil {
		err = json.Unmarshal([]byte(out), &info)
	}
	if err != nil {
		return nil, fmt.Errorf("ask docker for its containerd: %w", err)
	}
	address := cmp.Or(info.Containerd.Address, "/run/containerd/containerd.sock")
	return []string{"ctr", "--address=" + address, "--namespace=" + cmp.Or(info.Containerd.Namespaces.Containers, "moby")}, nil
}
