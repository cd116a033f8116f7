package git

import (
	"os"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func TestConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type: Type(), Sweepers: []*port.ResourceType{file.Type()}, Lost: []string{"/srv/app"}, InMemory: true,
		ToolState: []string{"/srv/app/.git/HEAD"},
		Drift: func(b *laws.Bench) string {
			switch {
			case b.OneOf("the commit", "the remote") == "the remote":
				play(b, "config", "remote.origin.url", "/by-hand")
			case b.Glyph.Attrs["version"] == fake.OlderCommit:
				play(b, "checkout", "--quiet", "main", "--")
			default:
				play(b, "checkout", "--quiet", fake.OlderCommit, "--")
			}
			return ""
		},
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{
			"git": func(t *rapid.T) scrolls.Attrs {
				a := scrolls.Attrs{"path": "/srv/app", "source": "/repo"}
				if v := rapid.SampledFrom([]string{"", "main", fake.OlderCommit}).Draw(t, "version"); v != "" {
					a["version"] = v
				}
				return a
			},
		},
		Host: func(b *laws.Bench) func() string {
			b.Must(os.MkdirAll(b.Root+"/etc", 0o755))
			if found := rapid.SampledFrom([]string{"", "empty", "main", ""}).Draw(b.T, "found"); found != "" {
				b.Must(os.MkdirAll(b.Root+"/srv/app", 0o755))
				if found == "main" {
					play(b, "init")
					play(b, "remote", "add", "--", "origin", rapid.SampledFrom([]string{"/repo", "/old"}).Draw(b.T, "origin"))
					play(b, "checkout", "--quiet", "main", "--")
				}
			}
			laws.Programs(b.World.Host, func(c host.Command) (fake.Answer, bool, error) {
				if c.Argv[0] != "git" {
					return fake.Answer{}, false, nil
				}
				return fake.Git(b.Root+c.Dir, c.Argv[1:]), true, nil
			})
			return func() string {
				lines := slices.DeleteFunc(strings.SplitAfter(b.PrintFiles(), "\n"), func(line string) bool { return strings.HasPrefix(line, "/srv/app/") })
				text, _ := os.ReadFile(b.Root + "/srv/app/.git/HEAD")
				return strings.Join(lines, "") + string(text)
			}
		},
	})
}

func play(b *laws.Bench, args ...string) {
	if a := fake.Git(b.Root+"/srv/app", args); a.Code != 0 {
		b.T.Fatal(a.Err)
	}
}

func TestInvalidSourcesAndVersionsAreRefused(t *testing.T) {
	for source, good := range map[string]bool{
		"https://example.org/app.git": true, "git@example.org:app.git": true, "/srv/git/app.git": true,
		"": false, "app": false, "--upload-pack=x": false, "ext::sh -c x": false, "../app": false,
	} {
		if problems := Kind.Check(scrolls.Attrs{"path": "/srv/app", "source": source}); (len(problems) == 0) != good {
			t.Errorf("%q: %+v", source, problems)
		}
	}
	for version, good := range map[string]bool{"main": true, "v1.2": true, "release/3": true, fake.NewerCommit: true, "": false, "-x": false, "a..b": false, "a b": false} {
		if problems := Kind.Check(scrolls.Attrs{"path": "/srv/app", "source": "/repo", "version": version}); (len(problems) == 0) != good {
			t.Errorf("%q: %+v", version, problems)
		}
	}
}
