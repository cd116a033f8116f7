package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAnApplicationThatPrintsItsSecretsIsMasked(t *testing.T) {
	m := bootWhole(t)
	const secrets = `variable "s" {
  sensitive = true
  default = {
    key    = "MARKk3y$9f\"Q2\\x'm7"
    lines  = "MARKone$1\nMARKtwo\"2"
    json   = "{\"debug\": true, \"token\": \"MARKj$on\"}"
    dotenv = "DEBUG=true\nPW='MARKd0t$env'\n"
  }
}
`
	commit(m, shopRepository, map[string]string{"leak": `. ./.env
echo "bad key $KEY, $LINES, $PW, $(echo "$JSON" | cut -d'"' -f6), debug is $DEBUG" >&2
exit 1
`})
	for _, failing := range []string{`build = [["sh", "leak"]]`, ""} {
		m.Declare(noWaits + secrets + use(m, "app", "app", `name = "shop"`, fromGit, `command = ["sh", "leak"]`, "port = 3000", failing,
			`env = { KEY = var.s.key, LINES = var.s.lines, JSON = var.s.json }`, `files = { ".env" = var.s.dotenv }`))
		run := m.Golem(3, "apply", "--auto-approve", "--again", "--verbose", machine.Site)
		said := run.Stdout + run.Stderr
		harness.SaysAll(t, said, "(sensitive value), debug is true")
		for _, command := range [][]string{{"show", "--log"}, {"history", "--json"}, {"state", "export"}} {
			said += m.Golem(0, command...).Stdout
		}
		if at := strings.Index(said, "MARK"); at >= 0 {
			t.Errorf("a secret shows: …%s", said[max(0, at-400):at+20])
		}
	}
}
