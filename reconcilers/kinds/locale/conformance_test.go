package locale

import (
	"os"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func TestConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type: Type(), InMemory: true, Lost: []string{pathOf("de_DE.UTF-8")},
		Drift: func(b *laws.Bench) string {
			b.Must(os.RemoveAll(b.Root + pathOf("de_DE.UTF-8")))
			return ""
		},
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{
			"locale": func(*rapid.T) scrolls.Attrs { return scrolls.Attrs{"name": "de_DE.UTF-8"} },
		},
		Host: func(b *laws.Bench) func() string {
			b.Must(os.MkdirAll(b.Root+dir, 0o755))
			b.Must(os.MkdirAll(b.Root+"/usr/share/i18n/locales/de_DE", 0o755))
			switch rapid.SampledFrom([]string{"", "a directory", "in the archive"}).Draw(b.T, "found") {
			case "a directory":
				b.Must(os.Mkdir(b.Root+pathOf("de_DE.UTF-8"), 0o755))
			case "in the archive":
				b.Must(os.WriteFile(b.Root+fake.LocaleArchive, []byte("de_DE.utf8\n"), 0o644))
			}
			laws.Programs(b.World.Host, func(c host.Command) (fake.Answer, bool, error) {
				a, ok := fake.Locales{Root: b.Root}.Run(c.Argv...)
				return a, ok, nil
			})
			return b.PrintFiles
		},
	})
}

func TestOnlyUTF8LocaleNamesAreAccepted(t *testing.T) {
	for name, good := range map[string]bool{
		"de_DE.UTF-8": true, "ast_ES.UTF-8": true, "de_DE.utf8": true, "C.UTF-8": true, "en_IN": true, "eo": true, "sr_RS.UTF-8@latin": true,
		"": false, "de_DE": false, "de_DE@euro": false, "de_DE.ISO-8859-1": false, "C": false, "../x.UTF-8": false,
	} {
		if problems := check(scrolls.Attrs{"name": name}); (len(problems) == 0) != good {
			t.Errorf("%q: %+v", name, problems)
		}
	}
}
