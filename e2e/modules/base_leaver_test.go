package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestEachAccountThatAcceptsALeaversKeyIsNamed(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.AddModules("admins")
	d := newDesk(m)
	rule := func(name string, test func(t *testing.T)) { siteRule(t, m, name, test) }
	m.Sh("useradd --create-home deploy; useradd --create-home debian")
	authorize(m, "debian", d.key("ada")) // as a provider does
	authorize(m, "debian", d.key("own"))
	m.Declare(useModule("admins", d.admins("ada", "bob")))
	m.Apply()
	authorize(m, "root", d.key("ada"))
	authorize(m, "root", d.key("bob"))
	authorize(m, "deploy", "no-pty "+d.key("own"))
	const asRoot = "account root accepts a key of bob, by line 2 of /root/.ssh/authorized_keys"
	const asDeploy = "account deploy accepts a key of debian, by line 1 of /home/deploy/.ssh/authorized_keys"

	m.Declare("policy { on_worse = \"rollback\" }\n" + useModule("admins", d.admins("ada"), `leavers = ["bob", "debian"]`))
	rule("the plan names the accounts, and not one that has the key of an admin who stays", func(t *testing.T) {
		plan := oneLine(m.Plan())
		harness.SaysAll(t, plan, asRoot, asDeploy)
		if n := strings.Count(plan, "accepts a key"); n != 2 {
			t.Errorf("the plan names %d accounts:\n%s", n, plan)
		}
	})
	rule("no run fails, and check and status do, also after a prune", func(t *testing.T) {
		m.Apply()
		m.Settled()
		d.isLockedOut(login{user: "bob", key: "bob"}, "Permission denied")
		harness.SaysAll(t, oneLine(m.Golem(3, "check").Stdout), asRoot, asDeploy)
		statusFails(m, asRoot)
		m.Sh("golem state backup /root/journal; golem state restore --state /root/copy/planroom.db /root/journal; golem state prune --state /root/copy/planroom.db --keep 0s")
		harness.Says(t, oneLine(m.Golem(3, "check", "--state", "/root/copy/planroom.db").Stdout), asRoot)
	})
	m.Must("rm", "/home/deploy/.ssh/authorized_keys")
	testCheckAgreesWithSshd(t, d)

	rule("a rollback that lets leavers in warns of each", func(t *testing.T) {
		said := oneLine(m.Golem(0, "rollback", "--auto-approve", "--name", "web").Stdout)
		harness.SaysAll(t, said, "This lets bob log in again", "This lets debian log in again")
		d.logsIn(login{user: "bob", key: "bob"})
		m.Golem(0, "check")
	})
}

// testCheckAgreesWithSshd wants golem check to fail exactly if bob's key opens root's account.
func testCheckAgreesWithSshd(t *testing.T, d desk) {
	m, key := d.m, d.key("bob")
	const cloudInit = `no-port-forwarding,command="echo 'Please login as the user \"debian\" rather than the user \"root\".';exit 142" `
	m.Write("/etc/ssh/keys/root", key+"\n")
	for _, c := range []struct {
		config, line string
		isOpen       bool
	}{
		{"", "", false},
		{"", "# " + key, false},
		{"", cloudInit + key, false},
		{"", key, true},
		{"PermitRootLogin no", key, false},
		{"PermitRootLogin forced-commands-only", key, false},
		{"PermitRootLogin forced-commands-only", `command="id" ` + key, true},
		{"AllowUsers ada", key, false},
		{"AllowUsers ada ro?t@*", key, true},
		{"DenyGroups root", key, false},
		{"RevokedKeys /etc/ssh/keys/root", key, false},
		{"", `expiry-time="20200101" ` + key, false},
		{"Match User root\nPubkeyAcceptedKeyTypes rsa-sha2-512", key, false},
		{"AuthorizedKeysFile /etc/ssh/keys/%u", "", true},
		{"Match Address *.*\nAuthorizedKeysFile /etc/ssh/keys/%u", "", true},
		{"Match User root\nPubkeyAuthentication no", key, false},
		{"PermitRootLogin no\nMatch Address *.*\nPermitRootLogin yes", key, true},
	} {
		siteRule(t, m, "check agrees with sshd", func(t *testing.T) {
			m.Write("/root/.ssh/authorized_keys", c.line+"\n")
			m.Write("/etc/ssh/sshd_config.d/10-own.conf", c.config+"\n")
			m.Sh("systemctl reset-failed ssh; systemctl restart ssh")
			isOpen := m.Run(d.ssh(login{user: "root", key: "bob"}, "true")...).Code == 0
			if check := m.Run("golem", "check"); isOpen != c.isOpen || (check.Code == 3) != c.isOpen {
				t.Errorf("with %q and the line %q, the login works: %t, and check exits %d\n%s", c.config, c.line, isOpen, check.Code, check.Stdout)
			}
		})
	}
	siteRule(t, m, "check says which keys it cannot see", func(t *testing.T) {
		m.Write("/root/.ssh/authorized_keys", "")
		m.Write("/etc/ssh/sshd_config.d/10-own.conf", "AuthorizedKeysCommand /bin/cat /etc/ssh/keys/root\nAuthorizedKeysCommandUser nobody\n")
		said := oneLine(m.Golem(0, "check").Stdout)
		harness.Says(t, said, "cannot tell whom AuthorizedKeysCommand admits")
		harness.Hides(t, "no account accepts", said)
	})
	m.Sh("rm /etc/ssh/sshd_config.d/10-own.conf; systemctl reset-failed ssh; systemctl restart ssh")
}
