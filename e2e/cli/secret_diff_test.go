package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// The secrets span lines, so that no search for them helps.
const (
	firstSecret  = "first/zq81+top\nfirst/zq82+end"
	secondSecret = "second/zq83+top\nsecond/zq84+end"
)

// declareWithSecret declares a protected file with a content, in which var.pw is a secret.
func declareWithSecret(t *testing.T, s *harness.Stage, secret, content, more string) {
	t.Helper()
	s.Declare(t, fmt.Sprintf("name = \"web\"\nvariable \"pw\" {\n default = %q\n sensitive = true\n}\n"+
		"file \"/etc/app\" {\n mode = \"0600\"\n content = %q\n%s\n}\n", secret, content, more))
}

// reviewAndApply wants some texts in the plan, and no line of a secret in any format of the plan or in the run. It returns the plan.
func reviewAndApply(t *testing.T, s *harness.Stage, want ...string) string {
	t.Helper()
	plan := s.Run(t, 0, "plan", "--verbose", "--show-sensitive").Stdout
	harness.SaysAll(t, plan, want...)
	said := plan
	for _, args := range [][]string{{"plan", "--json"}, {"plan", "--markdown"}, {"plan", "--html"}, {"apply", "--auto-approve", "--json"}} {
		said += s.Run(t, 0, args...).Stdout
	}
	for _, secret := range append(strings.Fields(firstSecret+" "+secondSecret), firstSecret, secondSecret, "golemmask") {
		harness.Hides(t, secret, said)
	}
	return plan
}

func TestAChangedTextWithASecretHasADiffThatShowsNoSecret(t *testing.T) {
	t.Parallel()
	s := harness.NewStage(t)
	const rest = "unchanged-line\nKEY=${var.pw}\nURL=db://${urlencode(var.pw)}@db1\nAUTH=${base64encode(var.pw)}\n"
	declareWithSecret(t, s, firstSecret, "WORKERS=4\n"+rest, "")
	reviewAndApply(t, s, "(secret)")
	next := "WORKERS=40\n" + strings.Replace(rest, "db1", "db2", 1)
	declareWithSecret(t, s, firstSecret, next, "")
	plan := reviewAndApply(t, s, "-WORKERS=4 +WORKERS=40", "-URL=db://(sensitive)@db1 +URL=db://(sensitive)@db2")
	harness.Hides(t, "unchanged-line", plan)
	declareWithSecret(t, s, secondSecret, next, "")
	reviewAndApply(t, s, "-KEY=(sensitive)", "+AUTH=(sensitive)")

	s.Write(t, "etc/app", "typed by hand: "+firstSecret)
	declareWithSecret(t, s, secondSecret, "WORKERS=5\n"+rest, "")
	harness.Hides(t, "WORKERS", reviewAndApply(t, s, "(secret)"))
	declareWithSecret(t, s, secondSecret, "WORKERS=6\n"+rest, "sensitive = true")
	harness.Hides(t, "WORKERS", reviewAndApply(t, s, "(secret)"))
}

func TestADiffHidesTheSideThatMayHaveASecretInClear(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		contents []string
		want     string
	}{
		"a text gains a secret":             {[]string{"A=" + firstSecret, "A=${var.pw}"}, "-(old lines are hidden: they may hold a secret) +A=(sensitive)"},
		"it loses another at the same time": {[]string{"A=" + firstSecret + "\nB=${md5(var.pw)}", "A=${var.pw}"}, "old lines are hidden"},
		"only the marks had changed":        {[]string{"A=" + secondSecret + "\nB=${var.pw}", "A=${var.pw}\nB=${var.pw}", "B=${var.pw}"}, "-A=(sensitive)"},
		"a text that was marked later goes": {[]string{"A=" + secondSecret, "A=${var.pw}", "plain"}, "(secret)"},
		"an earlier secret comes back":      {[]string{"A=${var.pw}", "A=" + firstSecret}, "new lines are hidden"},
		"a secret goes back to clear text":  {[]string{"A=${var.pw}", "N=1\nA=" + secondSecret}, "new lines are hidden"},
	} {
		t.Run(name, func(t *testing.T) {
			s := harness.NewStage(t)
			for i, content := range c.contents {
				if i > 0 {
					s.Run(t, 0, "apply", "--auto-approve")
				}
				declareWithSecret(t, s, secondSecret, content+"\n", "")
			}
			reviewAndApply(t, s, c.want)
		})
	}
}

func TestWhatIsReadFromAProtectedFileIsNotPrinted(t *testing.T) {
	t.Parallel()
	s := harness.NewStage(t)
	s.Write(t, "etc/token", firstSecret)
	s.Write(t, "etc/names", "alice")
	for _, name := range []string{"/etc/token", "/etc/names"} {
		harness.NoError(t, os.Chmod(s.Root+name, 0o600))
	}
	s.Declare(t, `name = "web"
data "file" "token" { path = "/etc/token" }
data "file" "names" { path = "/etc/names" }
file "/etc/app" { content = "T=${data.file.token.content} ${base64encode(data.file.token.content)}\n" }
directory "home" {
  for_each = toset([data.file.names.content])
  path     = "/srv/${each.key}"
}`)
	reviewAndApply(t, s, "not everybody may read the file", "mode 0600, for its secret", "directory:/srv/alice", "part of the key")
	harness.Hides(t, "zq81+top", s.Run(t, 0, "destroy", "--auto-approve").Stdout)
}
