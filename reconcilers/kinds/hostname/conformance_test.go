package hostname

import (
	"os"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// TestConformance checks the laws of package laws with random names, on random hosts.
func TestConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type: Type(),
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{
			"hostname": func(t *rapid.T) scrolls.Attrs {
				return scrolls.Attrs{"name": rapid.SampledFrom([]string{"old", "web1", "web1.example.org"}).Draw(t, "name")}
			},
		},
		Lost: []string{"/etc/hostname"},
		Drift: func(b *laws.Bench) string {
			if b.OneOf("the running name", "the file") == "the running name" {
				b.RunByHand("hostname", "by-hand")
				return ""
			}
			b.Must(os.WriteFile(b.Root+"/etc/hostname", []byte("by-hand\n"), 0o644))
			return "by-hand"
		},
		Host: func(b *laws.Bench) func() string {
			b.Must(os.MkdirAll(b.Root+"/etc", 0o755))
			if text := rapid.SampledFrom([]string{"none", "old\n", "# ours\r\nold", "", "\xff\n"}).Draw(b.T, "found"); text != "none" {
				b.Must(os.WriteFile(b.Root+"/etc/hostname", []byte(text), 0o600))
			}
			running := rapid.SampledFrom([]string{"old", "dhcp-17"}).Draw(b.T, "running")
			// Simulate hostname(1): it sets the name if it has an argument.
			laws.Programs(b.World.Host, func(c host.Command) (fake.Answer, bool, error) {
				if len(c.Argv) > 1 {
					running = c.Argv[1]
				}
				return fake.Answer{Out: running + "\n"}, c.Argv[0] == "hostname", nil
			})
			// The fingerprint must cover the simulated state as well as the files.
			return func() string { return running + "\n" + b.PrintFiles() }
		},
	})
}

func TestInvalidHostNamesAreRejected(t *testing.T) {
	for name, good := range map[string]bool{
		"web1": true, "web1.example.org": true, "1": true, "a-b": true,
		"": false, "-q": false, "web_1": false, "web1.": false, "a b": false, "a..b": false, "a-": false, "wéb": false, "web1\n": false,
		"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa": false,
	} {
		if problems := Kind.Check(scrolls.Attrs{"name": name}); (len(problems) == 0) != good {
			t.Errorf("%q: %+v", name, problems)
		}
	}
}
