package container

import (
	"context"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// TestTheRecordedOutputOfEveryEngineIsParsed has golem read what the engines of each release of Debian said of a container and a network
// that golem had made there. It finds them as they were declared.
func TestTheRecordedOutputOfEveryEngineIsParsed(t *testing.T) {
	word := map[string]string{"podman": "one", "docker": "new"}
	for _, release := range fake.Releases {
		for _, name := range Engines {
			t.Run(release+" "+name, func(t *testing.T) {
				said, err := fake.Recorded(release, name)
				if err != nil {
					t.Fatal(err)
				}
				h, err := host.OpenHost(t.TempDir())
				if err != nil {
					t.Fatal(err)
				}
				defer h.Close()
				laws.Programs(h, func(c host.Command) (fake.Answer, bool, error) {
					a, ok := fake.Replay(said, c.Argv...)
					return a, ok, nil
				})
				w := port.NewWorld(h, nil)
				defer w.Close()
				checkRead(t, engine{w, name}, word[name])
			})
		}
	}
}

func checkRead(t *testing.T, e engine, word string) {
	t.Helper()
	ctx := context.Background()
	if err := e.checkVersion(ctx); err != nil {
		t.Error(err)
	}
	all, err := e.containers(ctx, "web")
	c := byName(all, "web")
	if err != nil || c == nil {
		t.Fatalf("it has %v, %v", all, err)
	}
	if c.mark() == "" || !c.up() || len(c.networks()) != 1 || c.networks()[0] != "lan" {
		t.Errorf("its mark is %q, it is on %v and up: %v", c.mark(), c.networks(), c.up())
	}
	declared := &scrolls.Glyph{Kind: "container", Attrs: scrolls.Attrs{
		"command": []any{"serve", "80", word}, "ports": []any{"127.0.0.1:8080:80"}, "restart": "always", "networks": []any{"lan"}, "image": "localhost/pod:1",
	}}
	if differs, err := e.differences(ctx, c, declared); err != nil || len(differs) > 0 {
		t.Errorf("it differs in %v, %v", differs, err)
	}
	if ends, err := e.filtered(ctx, "network=lan"); err != nil || len(ends) != 1 || ends[0].Name != "web" {
		t.Errorf("on the network are %v, %v", ends, err)
	}
	n, err := e.network(ctx, "lan")
	if err != nil || n == nil {
		t.Fatalf("the network: %v, %v", n, err)
	}
	if differs := n.differences(&scrolls.Glyph{Attrs: scrolls.Attrs{"subnet": "10.77.0.0/24", "driver": "bridge", "internal": false}}); len(differs) > 0 || n.Labels[LabelMake] == "" || n.ID == "" {
		t.Errorf("the network differs in %v: %+v", differs, n)
	}
	if n, err := e.network(ctx, "nosuch"); n != nil || err != nil {
		t.Errorf("a network that is not there: %v, %v", n, err)
	}
	if id, err := e.imageID(ctx, "none"); id != "" || err != nil {
		t.Errorf("an image that is not there: %q, %v", id, err)
	}
}
