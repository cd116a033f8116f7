package adopt

import (
	_ "embed"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

//go:embed testdata/mail_and_web.sh
var mailAndWebByHand string

// deliverMail sends a mail by SMTP, and waits until anna finds it by IMAP.
func deliverMail(m *machine.Machine, to, subject string) {
	m.T.Helper()
	m.Sh(`printf 'Subject: ` + subject + `\r\n\r\nHello\r\n' | curl -sS smtp://127.0.0.1 --mail-from bob@example.test -T - --mail-rcpt ` + to)
	m.Until("the mail to "+to, func() bool {
		return strings.Contains(m.Must("curl", "-sS", "-u", "anna:Im4pSecret", "imap://127.0.0.1/INBOX", "-X", "SEARCH SUBJECT "+subject), "* SEARCH ")
	})
}

const restic = "restic -r /srv/restic -p /etc/restic-password "

// servesMailAndWeb uses each service of the server. A scroll has no tables, so WordPress creates them first.
func servesMailAndWeb(m *machine.Machine) {
	m.T.Helper()
	installed := m.Sh(`curl -sS 'http://127.0.0.1/wp-admin/install.php?step=2' -d weblog_title=Gardening -d user_name=anna \
	-d admin_password=a -d admin_password2=a -d admin_email=anna@example.test; cat /var/log/apache2/blog/error.log`)
	harness.Says(m.T, installed, "Success!")
	// fail2ban's unit is active before the server has opened its socket.
	m.Until("fail2ban runs its jail", func() bool { return m.Run("fail2ban-client", "status", "apache-auth").Code == 0 })
	harness.SaysAll(m.T, m.Sh(`curl -fsS http://127.0.0.1/wp-login.php http://127.0.0.1/status; curl -fsS -u anna:St4ffDoor http://127.0.0.1/staff/
mariadb -Ne 'SELECT CONCAT(@@max_connections, " connections")'; fail2ban-client status`),
		"Go to Gardening", "all is well", "uploads up to 32M", "60 connections", "apache-auth")
	deliverMail(m, "info@example.test", "virtual")
	deliverMail(m, "root@localhost", "aliased")
	harness.SaysAll(m.T, m.Sh("backup; "+restic+"check; cat /var/backups/blog/blog.sql"), "no errors were found", "Gardening")
}

func TestTheScanOfAMailAndWebServer(t *testing.T) {
	t.Parallel()
	m, fresh := machine.MailAndWebHost(t), machine.MailAndWebHost(t)
	m.Must(append([]string{"sh", "-ec", mailAndWebByHand, "sh"}, machine.MailAndWebPackages...)...)
	servesMailAndWeb(m)
	said, scroll := scanInto(m)
	copySite(m, fresh)

	t.Run("each secret is a variable, or in a short list", func(t *testing.T) {
		onlyInTheSecretsFile(m, said, "Wp7kq2Zx9m", "Du4mp8Rv1c", "Re1ayPa55x", "Im4pSecret", "Rest1cKey77", "$apr1$")
		list := closingList(said)
		t.Log(list)
		harness.Says(t, list, "/opt/status/index.php: line 2\n")
		if strings.Count(list, "\n") > 20 {
			t.Error("the list has more than twenty lines")
		}
	})
	t.Run("after a day's work, an apply changes nothing", func(t *testing.T) {
		m.Apply()
		deliverMail(m, "info@example.test", "later")
		m.Sh("backup; " + restic + "forget --keep-last 1 --prune; logrotate -f /etc/logrotate.conf; rm /opt/status/visits/* /var/www/staff/incoming/*; newaliases")
		harness.Says(t, m.Apply().Stdout, "No changes.")
		harness.Says(t, m.Sh(restic+"check"), "no errors were found")
	})
	t.Run("an edited table is compiled, and postmap by hand is no drift", func(t *testing.T) {
		m.Write(machine.Site+"/main.hcl", strings.Replace(scroll, "info@example.test", "sales@example.test", 1))
		m.Apply()
		deliverMail(m, "sales@example.test", "edited")
		m.Sh("postmap hash:/etc/postfix/virtual")
		m.Settled()
	})
	t.Run("a second scan proposes nothing of it again", func(t *testing.T) {
		if again := m.Golem(0, "adopt", "--scan").Stdout; strings.Contains(again, "\nscroll ") {
			t.Error(again)
		}
	})
	t.Run("the fresh host does the same work, with the same packages", func(t *testing.T) {
		fresh.Apply()
		servesMailAndWeb(fresh)
		fresh.Settled()
		const packages = `dpkg-query -Wf '${Package}\n'`
		if diff := harness.Difference(strings.Fields(m.Sh(packages)), strings.Fields(fresh.Sh(packages))); diff != "" {
			t.Error(diff)
		}
	})
}
