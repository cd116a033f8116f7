package container_test

import (
	"cmp"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/container"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func TestContainersConform(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type:     container.Type(),
		Samples:  map[string]func(t *rapid.T) scrolls.Attrs{"container": sampleContainer},
		Host:     bootPods,
		Sweepers: []*port.ResourceType{container.ImageType()},
		Lose:     []string{"podman", "rm", "--force", "web"},
		InMemory: true,
		Drift: func(b *laws.Bench) string {
			engine := cmp.Or(port.Str(b.Glyph.Attrs, "engine"), "podman")
			if b.Glyph.Attrs["state"] == "stopped" {
				b.RunByHand(engine, "start", "web")
			} else {
				b.RunByHand(engine, "stop", "web")
			}
			return ""
		},
	})
}

func TestNetworksConform(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type:     container.NetworkType(),
		Samples:  map[string]func(t *rapid.T) scrolls.Attrs{"network": sampleNetwork},
		Lose:     []string{"podman", "network", "rm", "--force", "lan"},
		Host:     bootNetworks,
		InMemory: true,
		Drift: func(b *laws.Bench) string {
			b.RunByHand(port.Str(b.Glyph.Attrs, "engine"), "network", "rm", port.Str(b.Glyph.Attrs, "name"))
			return ""
		},
	})
}

// newPods makes engines with images, one of them to be pulled, and with what is somebody
// else's: a container, one made of an image of a container of golem's, a network, a volume.
func newPods() *fake.Pods {
	p := &fake.Pods{}
	for _, engine := range container.Engines {
		p.Change(engine, func(e *fake.Engine) {
			e.Images[strings.Repeat("1", 64)] = &fake.Image{ID: strings.Repeat("1", 64), Names: []string{"app:1"}, Volume: true}
			e.Images[strings.Repeat("2", 64)] = &fake.Image{ID: strings.Repeat("2", 64), Names: []string{"app:2"}}
			e.Images[strings.Repeat("3", 64)] = &fake.Image{ID: strings.Repeat("3", 64), Names: []string{"copy:1"}, Labels: map[string]string{container.LabelMake: "x", container.LabelKey: "container:web"}}
			e.Registry["app:3"] = &fake.Image{ID: strings.Repeat("4", 64), Names: []string{"app:3"}}
		})
		p.Host(engine, "create", "--name=beside", "app:1", "serve")
		p.Host(engine, "create", "--name=copy", "copy:1")
		p.Host(engine, "network", "create", "--subnet=10.5.0.0/24", "found")
	}
	return p
}

// bootPods lets the engines answer. They may have a container of the name that glyphs declare. The
// fingerprint lacks named volumes, which stay.
func bootPods(b *laws.Bench) func() string {
	pods := newPods()
	if err := os.MkdirAll(b.Root+fake.EmptyVolumeDir, 0o755); err != nil {
		b.T.Fatal(err)
	}
	laws.Programs(b.World.Host, func(c host.Command) (fake.Answer, bool, error) {
		a, found := pods.Run(c.Argv...)
		return a, found, nil
	})
	if b.Kind.Name == container.Kind.Name && rapid.Bool().Draw(b.T, "web is there") {
		for _, engine := range container.Engines {
			pods.Host(engine, "create", "--name=web", "--env=A=1", "--publish=80:80", "--restart="+rapid.SampledFrom([]string{"no", "always", "on-failure:3"}).Draw(b.T, "web starts"), "app:1", "serve")
			if rapid.Bool().Draw(b.T, "web runs") {
				pods.Host(engine, "start", "web")
			}
		}
	}
	return func() string {
		var lines []string
		for line := range strings.Lines(pods.Print()) {
			if !strings.HasSuffix(strings.TrimSpace(line), "volume data") {
				lines = append(lines, line)
			}
		}
		return strings.TrimSpace(strings.Join(lines, ""))
	}
}

var foundNetwork = regexp.MustCompile(`network found \S+ (.*) map\[.*\] map`)

// bootNetworks is bootPods. A repair creates a found network anew, so the fingerprint then lacks its ID and labels.
func bootNetworks(b *laws.Bench) func() string {
	fingerprint := bootPods(b)
	if !strings.Contains(b.Name(), "Repair") {
		return fingerprint
	}
	return func() string { return foundNetwork.ReplaceAllString(fingerprint(), "network found $1 map") }
}

func sampleContainer(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{"name": "web", "adopt": true, "image": rapid.SampledFrom([]string{"app:1", "app:2", "app:3"}).Draw(t, "image")}
	wishes := map[string][]any{
		"command": {[]any{"serve"}, []any{"serve", "more"}}, "env": {map[string]any{"A": "1"}, map[string]any{"A": "2"}},
		"ports": {[]any{"80:80"}, []any{"127.0.0.1:81:80/tcp"}}, "networks": {[]any{"found"}, []any{"host"}},
		"restart": {"always", "on-failure:3"}, "state": {"running", "stopped"}, "engine": {"podman", "docker"},
		"mounts": {[]any{map[string]any{"volume": "data", "target": "/data", "read_only": true}}},
	}
	for _, name := range slices.Sorted(maps.Keys(wishes)) {
		if rapid.Bool().Draw(t, "with "+name) {
			a[name] = rapid.SampledFrom(wishes[name]).Draw(t, name)
		}
	}
	if networks := port.Strings(a, "networks"); len(networks) == 1 && networks[0] == "host" {
		delete(a, "ports")
	}
	if a["state"] == "stopped" {
		delete(a, "restart")
	}
	return a
}

func sampleNetwork(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{"name": "lan"}
	if rapid.Bool().Draw(t, "found") {
		a = scrolls.Attrs{"name": "found", "subnet": "10.5.0.0/24"}
	} else if rapid.Bool().Draw(t, "subnet") {
		a["subnet"], a["gateway"], a["internal"] = "10.6.0.0/24", "10.6.0.9", true
	}
	a["engine"] = rapid.SampledFrom(container.Engines).Draw(t, "engine")
	return a
}
