package dataset

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/data/pending"
	"golem/reconcilers/host"
	"golem/reconcilers/system/stopped"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// TestConformance checks the laws of package laws, with and without a pending restore. e2e/modules restores real data.
func TestConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type: Type(),
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{
			"dataset": func(t *rapid.T) scrolls.Attrs {
				return scrolls.Attrs{"name": rapid.SampledFrom([]string{"mail", "new"}).Draw(t, "name"), "paths": []any{"/var/vmail"}}
			},
		},
		Lost:      []string{stopped.BackupStateDir},
		NoDrift:   "a dataset only names data, which belongs to its application",
		ToolState: []string{stopped.BackupStateDir, pending.Program},
		Host: func(b *laws.Bench) func() string {
			for _, dir := range []string{stopped.RestoreJobsDir + "/mail", pending.FilledDir, path.Dir(pending.Program)} {
				b.Must(os.MkdirAll(b.Root+dir, 0o755))
			}
			b.Must(os.WriteFile(b.Root+pending.Program, nil, 0o755))
			laws.Programs(b.World.Host, func(c host.Command) (fake.Answer, bool, error) {
				from, to := stopped.RestoreJobsDir, pending.FilledDir
				if c.Argv[1] == "unfill" {
					from, to = to, from
				}
				err := os.Rename(path.Join(b.Root, from, c.Argv[2]), path.Join(b.Root, to, c.Argv[2]))
				if errors.Is(err, fs.ErrNotExist) {
					err = nil
				}
				return fake.Answer{}, c.Argv[0] == pending.Program, err
			})
			return b.PrintFiles
		},
	})
}

func TestADatasetThatCouldNotBeRestoredIsRefused(t *testing.T) {
	paths := []any{"/srv/a"}
	for want, attrs := range map[string]scrolls.Attrs{
		"Dataset has nothing to back up":             {},
		"Not a dataset's name":                       {"name": "../a", "paths": paths},
		"Name is taken":                              {"name": "undeclared", "paths": paths},
		"Dump cannot be restored":                    {"dump": []any{"slapcat"}},
		"Not a path":                                 {"paths": []any{"/srv/a\nload reboot"}},
		"System directory cannot be a dataset":       {"paths": []any{"/etc/"}},
		"Path belongs to a database server":          {"paths": []any{"/var/lib/postgresql/15/main"}},
		"Path is inside another path of the dataset": {"paths": []any{"/srv", "/srv/a"}},
		"Not a pattern":                              {"paths": paths, "exclude": []any{"[a"}},
	} {
		if attrs["name"] == nil {
			attrs["name"] = "a"
		}
		if problems := Kind.Check(attrs); len(problems) != 1 || problems[0].Summary != want {
			t.Errorf("%v: got %+v, want %s", attrs, problems, want)
		}
	}
}
