package effect

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// listUnread restarts the host's servers, and prints the small text files in /etc that none of them has opened. Systemd, the
// network and the aliases have loaders of their own.
const listUnread = `servers="nginx postgresql cron ssh shop systemd-journald"
if systemctl is-active --quiet postfix@-; then servers="$servers postfix@-"; else servers="$servers postfix"; fi # as in Debian 13
find /etc -type f -exec touch -a -d 2001-01-01 {} +
systemctl daemon-reload; systemctl restart $servers; sleep 1
find /etc -type f -atime +365 -size -16k -size +0 ! -path '/etc/systemd/*' ! -path '/etc/network/*' ! -path /etc/aliases | sort | xargs grep -Il .`

// readAtEachUse are files that the servers open, and that need no reload.
var readAtEachUse = strings.Fields(`/etc/hosts /etc/nsswitch.conf /etc/services /etc/crontab /etc/pam.d/sshd /etc/motd
/etc/security/limits.conf /etc/logrotate.d/nginx /etc/issue.net /etc/hosts.allow`)

func TestAFileThatNoServiceLoadsCausesNoReloadAndNoRefusal(t *testing.T) {
	t.Parallel()
	m := machine.BootInUse(t)
	unread := slices.DeleteFunc(strings.Fields(m.Sh(listUnread)), func(file string) bool { return slices.Contains(readAtEachUse, file) })
	if slices.Contains(unread, "/etc/nginx/nginx.conf") || len(unread) < 100 {
		t.Fatalf("the access times do not tell which files the servers read: %q", unread)
	}
	declareAll := func(files []string) {
		var glyphs []string
		for _, file := range files {
			text := strings.NewReplacer("${", "$${", "%{", "%%{").Replace(m.Read(file) + "\n")
			glyphs = append(glyphs, fmt.Sprintf("file %q { content = %q }", file, text))
		}
		for _, dir := range []string{"nginx", "nginx/conf.d", "ssh", "ssh/sshd_config.d", "postfix", "postgresql/15/main", "postgresql/15/main/conf.d"} {
			glyphs = append(glyphs, file(path.Join("/etc", dir, "notes.txt"), "unread\n"))
		}
		m.Declare(strings.Join(glyphs, "\n"))
	}
	wantNoAction := func() {
		for action, units := range m.PlanJSON()["units"].(map[string]any) {
			if len(units.([]any)) > 0 {
				t.Errorf("the plan has a %s: %v", action, units)
			}
		}
	}
	declareAll(slices.Concat(unread, readAtEachUse))
	wantNoAction()

	steady.Rand(t, 1).Shuffle(len(unread), func(i, j int) { unread[i], unread[j] = unread[j], unread[i] })
	declareAll(slices.Concat(unread[:100], readAtEachUse))
	loads := func() string {
		return m.Sh("systemctl show --property=InvocationID,ExecReload nginx 'postgresql@*' 'postfix*' cron ssh shop")
	}
	before := loads()
	apply(m, 0)
	status(m)
	if after := loads(); after != before {
		t.Errorf("a server was restarted or reloaded:\n%s\n%s", before, after)
	}
}
