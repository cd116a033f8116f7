package images

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

func TestOnlyAnImageFromARegistryHasADigest(t *testing.T) {
	const pulled = "sha256:aa\t1kB\t2 days\tcontainerd.io/distribution.source.docker.io=library/shop"
	for name, c := range map[string]struct {
		digests, content, want, note string // without content, ctr fails
	}{
		"the classic store":          {digests: `"shop@sha256:bb"`, want: "shop@sha256:bb"},
		"pulled into containerd":     {digests: `"shop@sha256:aa"`, content: pulled, want: "shop@sha256:aa"},
		"held in containerd":         {digests: `"localhost/golem-held@sha256:aa", "shop@sha256:aa"`, content: pulled, want: "shop@sha256:aa"},
		"built into containerd":      {digests: `"shop@sha256:aa"`, content: "sha256:aa\t1kB\t2 days\t-"},
		"in containerd, without ctr": {digests: `"shop@sha256:aa"`, want: "shop@sha256:aa", note: "takes all for pulled"},
	} {
		t.Run(name, func(t *testing.T) {
			h, err := host.OpenHost(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			defer h.Close()
			h.Exec = func(_ context.Context, cmd host.Command) (host.Output, error) {
				switch {
				case slices.Contains(cmd.Argv, "inspect"):
					return host.Output{Stdout: []byte(`[{"Id": "sha256:aa", "RepoDigests": [` + c.digests + `]}]`)}, nil
				case slices.Contains(cmd.Argv, "info"):
					return host.Output{Stdout: []byte(`{"Containerd": {"Address": "/run/own.sock"}}`)}, nil
				case c.content != "" && slices.Contains(cmd.Argv, "--address=/run/own.sock"):
					return host.Output{Stdout: []byte(c.content)}, nil
				}
				return host.Output{}, errors.New("no such program")
			}
			w := port.NewWorld(h, nil)
			defer w.Close()
			image, err := Store{World: w, Engine: "docker"}.Inspect(t.Context(), "shop:1")
			if err != nil || image != (Image{ID: "aa", Digest: c.want}) {
				t.Errorf("the image is %+v, want the digest %q: %v", image, c.want, err)
			}
			if notes := strings.Join(h.Unanswered.Take(), "\n"); !strings.Contains(notes, c.note) || (c.note == "" && notes != "") {
				t.Errorf("the notes are %q, want %q", notes, c.note)
			}
		})
	}
}
