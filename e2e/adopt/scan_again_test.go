package adopt

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
)

// firstDay has a site, an application with releases, two secrets, and homes behind a link.
const firstDay = `
put() { for p; do mkdir -p "${p%/*}"; echo text > "$p"; done; }
put /srv/site/index.php /srv/site/made.php /srv/app/releases/1/index.php /srv/app/shared/app.conf /srv/home/ada/job.sh /srv/home/ada/own.sh /srv/open/a
rmdir /home; ln -s srv/home /home; ln -s releases/1 /srv/app/current; ln -s /srv/site /opt/site
ln -s /etc /srv/open/planted; chown nobody /srv/open
echo 'run /srv/site /srv/app/current/index.php /home/ada/job.sh' > /etc/own.conf
echo 'token = tangerine-river' > /etc/open.conf
printf 'USER=shop\nPASSWORD=walnut-meadow\n' > /etc/closed.conf; chmod 0600 /etc/closed.conf
`

const secondDay = `
cd /srv/app; mv releases/1 releases/2; ln -sfn releases/2 current
echo new > /srv/site/new.php
echo 'report tangerine-river walnut-meadow' > /usr/local/bin/report
`

func TestTheScanOnTheSecondDay(t *testing.T) {
	t.Parallel()
	m := scanHost(t)
	m.Sh(firstDay)
	m.Check(unix.Setxattr(m.Inside("/srv/site"), "user.note", []byte("a"), 0))
	m.Golem(0, "adopt", "--scan", "--out", "/etc/scroll", "--exclude", "/opt/site/made.*",
		"--include", "/home/ada/own.sh", "--include", "/srv/open/planted/shadow", "--include", "/etc/passwd", "--include", "/etc/subuid")
	first := m.Read("/etc/scroll/main.hcl")
	m.Golem(0, "apply", "--auto-approve", "/etc/scroll")
	m.Sh(secondDay)
	second := m.Golem(0, "adopt", "--scan").Stdout

	for _, rule := range []struct{ name, text, has, lacks string }{
		{"a path is included through a link", first, `file "/srv/home/ada/own.sh"`, `file "/home`},
		{"a path is excluded through a link", first, "/opt/site/made.*: --exclude leaves it out", `file "/srv/site/made.php"`},
		{"a link of another user is not followed", first, "behind a link of another user", `file "/etc/shadow"`},
		{"the account files are never included", first, "undo later changes of accounts", `file "/etc/passwd"`},
		{"nor are the subordinate ids", first, "/etc/subuid (--include names it): an apply", `file "/etc/subuid"`},
		{"a job behind a link is named", first, "--include declares it as /srv/home/ada/job.sh", `job.sh" {`},
		{"the attributes of a directory are named", first, "attributes of /srv/site: user.note", "attributes of /srv/app"},
		{"settings beside releases are declared", first, `file "/srv/app/shared/app.conf"`, `file "/srv/app/releases`},
		{"a deployment is not undone", m.Golem(0, "plan", "/etc/scroll").Stdout, "No changes", "/srv/app"},
		{"a scroll is not declared", second, "/etc/scroll: it is a scroll", `"/etc/scroll`},
		{"a new file of a managed site is named", second, "made.php and new.php in /srv/site:", `file "/srv/site`},
	} {
		t.Run(rule.name, func(t *testing.T) {
			harness.Says(t, rule.text, rule.has)
			if strings.Contains(rule.text, rule.lacks) {
				t.Errorf("%s is in:\n%s", rule.lacks, rule.text)
			}
		})
	}
	t.Run("a managed secret stays hidden in a new file", func(*testing.T) {
		m.Sh("rm -r /etc/scroll") // as with --on, only the journal knows the secrets
		said, _ := scanInto(m)
		onlyInTheSecretsFile(m, said, "tangerine-river", "walnut-meadow")
	})
}
