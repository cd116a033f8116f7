package cli

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// Each encoding gets a secret of its own, and a program that golem does not take for sensitive prints them all.
func TestAProgramThatPrintsAnEncodedSecretInClearIsMasked(t *testing.T) {
	t.Parallel()
	s := harness.NewStage(t)
	scroll := "name = \"web\"\n"
	for i, encoding := range []string{
		`base64encode("u:${X}")`, `textencodebase64(X, "UTF-16LE")`, `urlencode(X)`, `jsonencode({ a = X })`, `yamlencode({ a = X })`,
		`format("%q", X)`, `strrev(X)`, `replace(X, "'", "'\\''")`, `base64encode(jsonencode([X]))`,
	} {
		secret := fmt.Sprintf("MARK%d\"&<$a\\'\nMARK%[1]d$$\\n", i)
		s.Write(t, fmt.Sprint("../plain", i), secret+"\n")
		scroll += fmt.Sprintf(`variable "s%d" {
  default   = %q
  sensitive = true
}
scroll "leaf%[1]d" {
  file "/etc/encoded%[1]d" {
    content = join("", [for v in [var.s%[1]d] : "KEY=${%[3]s}\n"])
    mode    = "0600"
  }
  file "/etc/checked%[1]d" {
    content  = ""
    validate = ["sh", "-c", "echo bad key; cat %[4]s/../plain%[1]d; exit 1", "%%s"]
  }
}
`, i, secret, strings.Replace(encoding, "X", "v", 1), s.Root)
	}
	s.Declare(t, scroll)
	said := everyPlanAndRun(t, s, 3)
	harness.SaysAll(t, said, "bad key", "(sensitive value)")
	if at := strings.Index(said, "MARK"); at >= 0 {
		t.Errorf("a secret shows: …%s", said[max(0, at-400):at+20])
	}
}
