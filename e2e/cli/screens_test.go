package cli

import (
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

const twoLeaves = `scroll "base" {
  file "/etc/a.conf" { content = "a\n" }
}
scroll "site" {
  file "/etc/b.conf" { content = "b\n" }
}
`

func TestADestroySaysDestroy(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	b.Declare(twoLeaves)
	b.Apply()
	for _, c := range []struct{ flag, question string }{{"--target=site", "Destroy this part of web?"}, {"--brief", "Destroy web?"}} {
		cmd, term := atPrompt(b, "destroy", c.flag, b.Scroll)
		term.TypeIn("yes\n")
		b.Ends(cmd, 0, term.Shown)
		said := term.Ended()
		harness.SaysAll(t, said, "golem destroy", c.question, "(to destroy)", "Destroyed", ": 1 removed.")
		for _, word := range []string{"golem plan", "Appl", "no longer in the scroll"} {
			harness.Hides(t, word, said)
		}
	}
}

func TestARevisionTakesOneLineOfANarrowTerminal(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	b.Declare(twoLeaves)
	b.Apply()
	term := harness.NewTerminal(t, 80)
	cmd := b.Command("history", "--no-color")
	cmd.Stdout, cmd.Stderr = term.Tty, term.Tty
	b.Must(cmd.Run())
	said := term.Ended()
	if !regexp.MustCompile(`(?m)^web@1  [\d-]+ \d\d:\d\d  apply +done +\+2 .* base, site\r?$`).MatchString(said) {
		t.Errorf("the revision is not on one line:\n%s", said)
	}
	harness.Says(t, strings.Join(strings.Fields(said), ""), "FROMweb@1"+b.Scroll)
}
