package debconf

import (
	"os"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// What debconf-set-selections writes.
const (
	answersText   = "Name: postfix/destinations\nTemplate: postfix/destinations\nOwners: postfix\n\nName: postfix/main_mailer_type\nTemplate: postfix/main_mailer_type\nValue: Satellite system\nOwners: postfix\nFlags: seen\n\nName: tzdata/Areas\nTemplate: tzdata/Areas\nOwners: tzdata\n\n"
	templatesText = "Name: postfix/main_mailer_type\n" + dummy + "Type: select\nOwners: postfix/main_mailer_type\n\n"
)

func TestConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type: Type(), InMemory: true, Lost: []string{answersFile},
		Drift: func(b *laws.Bench) string {
			file := answersFile
			if b.Glyph.Attrs["type"] == "password" {
				file = secretsFile
			}
			if templates, err := os.ReadFile(b.Root + templatesFile); err != nil || len(templates) == 0 {
				b.Skip("debconf has no question without a template")
			}
			question := b.Glyph.Attrs["question"].(string)
			b.EditByHand(file, question+"\nValue: Satellite system", question+"\nValue: by hand")
			return "" // an answer is no file's content
		},
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{
			"debconf": func(t *rapid.T) scrolls.Attrs {
				question := rapid.SampledFrom([]string{"postfix/main_mailer_type", "postfix/destinations", "postfix/root_address", "zabbix/last"}).Draw(t, "question")
				return scrolls.Attrs{"question": question, "type": rapid.SampledFrom([]string{"string", "password"}).Draw(t, "type"), "value": "Satellite system"}
			},
		},
		Host: func(b *laws.Bench) func() string {
			b.Must(os.MkdirAll(b.Root+"/var/cache/debconf", 0o755))
			b.Must(os.WriteFile(b.Root+answersFile, []byte(rapid.SampledFrom([]string{"", answersText}).Draw(b.T, "answers")), 0o644))
			b.Must(os.WriteFile(b.Root+templatesFile, []byte(rapid.SampledFrom([]string{"", templatesText}).Draw(b.T, "templates")), 0o644))
			b.Must(os.WriteFile(b.Root+secretsFile, nil, 0o600))
			return func() string {
				var all string
				for _, file := range []string{answersFile, secretsFile, templatesFile} {
					text, err := os.ReadFile(b.Root + file)
					if !os.IsNotExist(err) {
						b.Must(err)
					}
					all += file + "\n" + string(text)
				}
				return all
			}
		},
	})
}

func TestAQuestionIsPlacedInDebconfsSortOrder(t *testing.T) {
	for name, place := range map[string]string{"a/a": "Name: postfix/destinations", "postfix/x": "Name: tzdata/Areas", "z/z": ""} {
		_, from, to := find(answersText, name)
		if rest := answersText[from:]; from != to || len(rest) < len(place) || rest[:len(place)] != place || place == "" && rest != "" {
			t.Errorf("%s would stand before %q", name, rest)
		}
	}
}
