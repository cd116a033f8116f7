package applytest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// A PodHost is a TempHost with podman and docker.
type PodHost struct {
	*TempHost
	*fake.Pods
	T Tester
}

// PodHostAt adds the fake podman and docker to a host. They keep any state that an earlier process saved there.
func PodHostAt(l *TempHost) *PodHost {
	h := &PodHost{TempHost: l, Pods: &fake.Pods{State: filepath.Join(l.Dir, "pods")}}
	l.Arrange = func(opened *host.Host) {
		laws.Programs(opened, func(c host.Command) (fake.Answer, bool, error) {
			a, ok := h.Run(c.Argv...)
			return a, ok, nil
		})
	}
	return h
}

// NewPodHost returns a host whose engines each have two local images, two images to pull, a network and a volume called
// "found", and two running containers: "mine" for tests to adopt, and "beside" on that network.
func NewPodHost(t Cleaner) *PodHost {
	l := NewTempHost(t)
	t.Cleanup(l.Remove)
	h := PodHostAt(l)
	h.T = t
	if err := os.MkdirAll(l.RootDir+fake.EmptyVolumeDir, 0o755); err != nil {
		t.Fatalf("make the volumes' directory: %v", err)
	}
	for _, engine := range []string{"podman", "docker"} {
		h.Change(engine, func(e *fake.Engine) {
			for n, name := range []string{"app:1", "app:2", "app:3", "app:4"} {
				image := &fake.Image{ID: strings.Repeat(fmt.Sprint(n+1), 64), Names: []string{name}, Volume: n == 0}
				if n < 2 {
					e.Images[image.ID] = image
				} else {
					e.Registry[name] = image
				}
			}
			e.Volumes["found"] = false
		})
		h.Host(engine, "network", "create", "--subnet=10.5.0.0/24", "found")
		h.Host(engine, "create", "--name=beside", "--network=found", "--restart=always", "app:1", "serve")
		h.Host(engine, "start", "beside")
		h.Host(engine, "create", "--name=mine", "--env=A=1", "--publish=80:80", "app:1", "serve")
		h.Host(engine, "start", "mine")
	}
	return h
}

// Less describes the state of podman and docker as text, for comparison. It omits the volume named "data", because
// golem never removes a named volume.
func (h *PodHost) Less() string {
	var lines []string
	for line := range strings.Lines(h.Print()) {
		if f := strings.Fields(line); f[1] != "volume" || f[2] != "data" {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return strings.Join(lines, "\n")
}

// Same fails the test unless the engines' fingerprint equals want.
func (h *PodHost) Same(when, want string) {
	if got := h.Less(); got != want {
		h.T.Fatalf("%s:\nwas\n%s\nis\n%s", when, want, got)
	}
}

// Container returns a container glyph. attrs are name-value pairs.
func Container(name, image string, attrs ...any) *scrolls.Glyph {
	return glyphWith("container", scrolls.Attrs{"name": name, "image": image}, attrs)
}

// Network returns a network glyph. attrs are name-value pairs.
func Network(name, subnet string, attrs ...any) *scrolls.Glyph {
	return glyphWith("network", scrolls.Attrs{"name": name, "subnet": subnet}, attrs)
}
