package compose_test

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

const projectDir = "/srv/shop"

var subject = laws.Subject{
	Type:     compose.Type(),
	Samples:  map[string]func(*rapid.T) scrolls.Attrs{"compose": sampleProject},
	Host:     drawHost,
	Sweepers: []*port.ResourceType{file.Type()},
	Lost:     []string{projectDir},
	Lose:     []string{"docker-compose", "--project-name=shop", "down"},
	InMemory: true,
	Drift: func(b *laws.Bench) string {
		if b.OneOf("a container", "a file") == "a container" {
			b.RunByHand("docker", "stop", "shop-web-1")
			return ""
		}
		b.EditByHand(projectDir+"/compose.yaml", "services:", "# by hand\nservices:")
		return "# by hand"
	},
}

func TestConformance(t *testing.T) { laws.Run(t, subject) }

func TestLawAnUpdateThatFailsAtAnyChangeIsUndone(t *testing.T) {
	t.Cleanup(steady.Cases(12, 10))
	rapid.Check(t, func(t *rapid.T) {
		b := laws.New(t, subject, &compose.Kind)
		defer b.Close()
		first := b.Turn(nil, false)
		b.Enact(first)
		was := b.Print()
		b.Declare(sampleProject(t))
		for n, hasFailed := 1, true; hasFailed; n++ {
			update := b.Turn(first.Step.After, false)
			if update.Step == nil { // the same glyph was drawn twice
				return
			}
			b.Capture(update)
			hasFailed = enactFailingAt(b, update, n)
			b.Undo(update.Step)
			b.Same(fmt.Sprintf("the undo of an update that failed at its change %d did not restore the host", n), was)
		}
	})
}

// enactFailingAt enacts a turn on a host that fails from its n-th change on. It reports whether the turn has that many.
func enactFailingAt(b *laws.Bench, turn *port.Turn, n int) bool {
	b.World.Host.Fault = func(string, string) error {
		if n--; n <= 0 {
			return errors.New("the host died here")
		}
		return nil
	}
	_, err := subject.Type.Enact(b.Context(), b.World, b.Store, []*port.Turn{turn})
	b.World.Host.Fault = nil
	if n > 0 {
		b.Must(err)
	}
	return n <= 0
}

// versions are a project's directories. They differ in an image, a mounted file, and the set of services.
var versions = []fstest.MapFS{
	version("app:1", "one", ""),
	version("app:1", "two", "db: {image: 'db:1', restart: always}"),
	version("app:2", "one", "db: {image: 'db:1', restart: always}"),
	version("app:2", "two", "cache: {image: 'app:1', volumes: ['./data:/data']}"),
}

func version(image, setting, otherService string) fstest.MapFS {
	const text = "services:\n  web: {image: '%s', environment: {WORD: '${WORD}'}, volumes: ['./conf/app.ini:/app.ini:ro']}\n  %s\n"
	return fstest.MapFS{
		"compose.yaml": {Data: fmt.Appendf(nil, text, image, otherService), Mode: 0o644},
		"conf":         {Mode: os.ModeDir | 0o755},
		"conf/app.ini": {Data: []byte(setting + "\n"), Mode: 0o644},
	}
}

// tarOf packs a directory, as the loader does for `source`.
func tarOf(t *rapid.T, dir fstest.MapFS) []byte {
	var packed bytes.Buffer
	w := tar.NewWriter(&packed)
	if err := errors.Join(w.AddFS(dir), w.Close()); err != nil {
		t.Fatal(err)
	}
	return packed.Bytes()
}

func drawVersion(t *rapid.T, label string) fstest.MapFS {
	return versions[rapid.IntRange(0, len(versions)-1).Draw(t, label)]
}

func sampleProject(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{"name": "shop", "env": map[string]any{"WORD": rapid.SampledFrom([]string{"found", "new"}).Draw(t, "word")}}
	dir := drawVersion(t, "version")
	if rapid.Bool().Draw(t, "content") {
		a["content"] = string(dir["compose.yaml"].Data)
	} else {
		a["source"] = map[string]any{"path": "shop", "directory": true, "sha256": host.FileNode(tarOf(t, dir)).Hash}
	}
	if rapid.Bool().Draw(t, "log_size") {
		a["log_size"] = "1m"
	}
	return a
}

// drawHost draws a host with docker, on which somebody may have started the project by hand.
func drawHost(b *laws.Bench) func() string {
	sd, docker := &fake.Systemd{Root: b.Root}, &fake.Compose{Root: b.Root, Registry: []string{"app:1", "app:2", "db:1"}}
	b.Must(errors.Join(sd.Boot(), os.MkdirAll(b.Root+"/etc/systemd/system", 0o755), os.MkdirAll(b.Root+"/srv", 0o755)))
	b.Must(sd.Write("/usr/lib/systemd/system/docker.service", "[Service]\nExecStart=/fake/run\n"))
	run := func(c host.Command) (fake.Answer, bool, error) {
		a, found := docker.Run(c.Stdin, c.Argv...)
		if !found {
			a, found = sd.Run(c.Argv...)
		}
		return a, found, nil
	}
	byHand := func(line string) {
		if a, found, err := run(host.Command{Argv: strings.Fields(line)}); !found || a.Code != 0 || err != nil {
			b.Fatalf("%s: %+v, %v", line, a, err)
		}
	}
	laws.Programs(b.World.Host, run)
	byHand("systemctl start docker.service")
	for _, dir := range versions {
		_, err := b.Store.Put(tarOf(b.T, dir))
		b.Must(err)
	}
	// By design, a removed glyph leaves its pulled images, and leaves a found project as it is.
	mustGiveBack := strings.HasSuffix(b.Name(), "TheOriginal")
	isFound := !mustGiveBack && rapid.Bool().Draw(b.T, "found")
	for _, image := range docker.Registry {
		if mustGiveBack || isFound || rapid.Bool().Draw(b.T, "has "+image) {
			byHand("docker pull " + image)
		}
	}
	if isFound {
		b.Must(os.CopyFS(b.Root+projectDir, drawVersion(b.T, "found version")))
		b.Must(os.WriteFile(b.Root+projectDir+"/.env", []byte("WORD=found\n"), 0o644))
		byHand("docker-compose --project-name=shop --file=" + projectDir + "/compose.yaml up --detach")
		if rapid.Bool().Draw(b.T, "stopped") {
			byHand("docker stop shop-web-1")
		}
	}
	return func() string { return b.PrintFiles() + docker.Print() }
}
