package scrolls

import (
	"slices"
	"testing"

	"github.com/zclconf/go-cty/cty"
)

// withSecrets adds the data kind "secret" to those of withData. Its values are placeholders, with the given text for StandIn.
func withSecrets(until string) func(*Options) {
	return func(o *Options) {
		withData(o)
		say := o.Read
		o.Data = append(o.Data, DataKind{Gives: []string{"value"}, Sensitive: true, Kind: Kind{
			Name: "secret", Identity: func(Attrs) []string { return nil }, Attrs: []Attr{{Name: "version", Type: cty.String}},
		}})
		o.Read = func(g *Glyph) (map[string]string, error) {
			if g.Kind != "secret" {
				return say(g)
			}
			return map[string]string{"value": "hunter22", PublicKey: "public", StandIn: until}, nil
		}
	}
}

func TestWhateverDerivesFromAPostponedSecretUsesIt(t *testing.T) {
	const root = `
data "secret" "s" {}
data "say" "plain" { it = "plain" }
data "say" "hash" { it = nonsensitive(sha256(data.secret.s.value)) }
scroll "db" { source = "./db" }
locals {
  both = { secret = data.secret.s.value, other = "" }
}
`
	file := func(arguments string) string { return "file \"f\" {\npath = \"/f\"\n" + arguments + "\n}\n" }
	const own, ofModule = "data.secret.s", "db/data.secret.password"
	for body, want := range map[string]string{
		file(`content = "x"`):                                                               "",
		file(`content = data.say.plain.text`):                                               "",
		file(`content = local.both.other`):                                                  "",
		file(`content = scroll.db.port`):                                                    "",
		file(`content = data.secret.s.value`):                                               own,
		file(`content = data["secret"]["s"].value`):                                         own,
		file(`content = data.secret.s.public_key`):                                          own,
		file(`content = nonsensitive(sha256(local.both.secret))`):                           own,
		file(`content = templatestring("$${secret}", local.both)`):                          own,
		file(`content = data.say.hash.text`):                                                own,
		file(`content = scroll.db.url`):                                                     ofModule,
		file("for_each = toset([data.say.hash.text])\ncontent = 1"):                         own,
		"when = data.secret.s.public_key != \"\"\n" + file("content = 1"):                   own,
		file("content = 1") + `check "http" { url = "http://${data.secret.s.public_key}" }`: own,
	} {
		files := map[string]string{
			"main.hcl": root + "scroll \"user\" {\n" + body + "\n}\n",
			"db/main.hcl": `
data "secret" "password" {}
output "url" { value = "db://${data.secret.password.value}" }
output "port" { value = 5432 }
`,
		}
		standIns := func(until string) (names string) {
			leaf := mustDir(t, files, withSecrets(until)).Leaves[0]
			for _, g := range slices.Concat(leaf.Glyphs, leaf.Checks) {
				for _, use := range onlyStandIns(g.Uses) {
					names += use.Module
				}
			}
			return names
		}
		if got := standIns("after the boot"); got != want {
			t.Errorf("%suses %q, want %q", body, got, want)
		}
		if got := standIns(""); got != "" {
			t.Errorf("%suses %q, although an apply would generate the secret", body, got)
		}
	}
}
