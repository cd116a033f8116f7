package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// TestUnitsOfUsers has one host for the rules of linger, and of services with a user.
func TestUnitsOfUsers(t *testing.T) {
	t.Parallel()
	m := bootServers(t)
	m.write("/etc/golem/golem.hcl", oneAttempt)
	m.declare("user \"daemon\" { linger = true }\n")
	says(t, m.golem(1, "plan", site).stderr, `Declare apt "libpam-systemd" {} before this user`)
	m.sh(`ln -s systemd-logind.service /lib/systemd/system/dbus-org.freedesktop.login1.service; systemctl daemon-reload
apt-get install -y -qq --no-install-recommends libpam-systemd >/dev/null 2>&1; systemctl start systemd-logind; mkdir -p /var/lib/systemd/linger /run/user`)
	m.rules(
		rule{"AUsersUnitsFromBeforeComeBack", testAUsersUnitsFromBeforeComeBack},
		rule{"ANewUsersServiceRunsWithoutALogin", testANewUsersServiceRunsWithoutALogin}, // last, since it reboots
	)
}

// ofUser asks a user's systemd.
func (m *machine) ofUser(user, question string) string {
	return strings.TrimSpace(m.run("sh", "-c", fmt.Sprintf("runuser -u %s -- env XDG_RUNTIME_DIR=/run/user/$(id -u %[1]s) systemctl --user %s", user, question)).stdout)
}

// filesAndPackages is the fingerprint without units, since logind loads and drops some by itself.
func (m *machine) filesAndPackages() []string { return append(m.paths(), m.packages()...) }

func (m *machine) sameFiles(when string, want []string) {
	m.t.Helper()
	if diff := difference(want, m.filesAndPackages()); diff != "" {
		m.t.Errorf("%s, the files are not as they were:\n%s", when, diff)
	}
}

func testANewUsersServiceRunsWithoutALogin(t *testing.T, m *machine) {
	found := m.filesAndPackages()
	scroll := func(command string) string {
		return `
user "ada" { linger = true }
file "/home/ada/.config/systemd/user/sync.service" {
  content = "[Service]\nExecStart=` + command + `\n[Install]\nWantedBy=default.target\n"
  owner   = "ada"
}
service "sync" {
  user       = "ada"
  state      = "running"
  enabled    = true
  restart_on = ["file:/home/ada/.config/systemd/user/sync.service"]
}
`
	}
	runs := func(when, command string) {
		t.Helper()
		m.until(when+", ada runs "+command, func() bool { return strings.Contains(m.run("ps", "-u", "ada", "-o", "args=").stdout, command) })
	}
	m.declare(scroll("/bin/ls /nothing"))
	saysAll(t, m.golem(3, applySite...).stdout, "sync.service of ada: it failed", "its changes were undone")
	m.sameFiles("after a failed leaf", found)

	m.declare(scroll("/bin/sleep 1000"))
	saysAll(t, m.apply().stdout, "user:ada:linger enable the user's units run without a login", "service:sync.service:ada start", "start sync.service of ada")
	runs("after the first run", "sleep 1000")
	says(t, m.must("loginctl", "show-user", "ada"), "Linger=yes")
	says(t, m.apply().stdout, "No changes.")
	m.ofUser("ada", "stop sync")
	says(t, m.apply().stdout, "1 repaired") // the run before it was not remembered

	m.declare(scroll("/bin/sleep 2000"))
	says(t, m.apply().stdout, "restart sync.service of ada")
	runs("after a change", "sleep 2000")

	m.declare("file \"/srv/other\" { content = \"\" }\n" + failingCheck)
	m.golem(3, applySite...)
	runs("after a failed removal", "sleep 2000")

	m.reboot()
	m.must("systemctl", "start", "systemd-logind") // as any host but these lean ones does
	runs("after a reboot", "sleep 2000")

	uid, said := strings.TrimSpace(m.must("id", "-u", "ada")), m.destroy().stdout
	saysAll(t, said, "stop user@"+uid+".service with all units of ada", "user:ada remove")
	if strings.Contains(said, "in use") || strings.Contains(said, "left as it is") {
		t.Errorf("the plan does not see what goes:\n%s", said)
	}
	if m.exists("/home/ada") || m.exists("/var/lib/systemd/linger/ada") || m.run("id", "ada").code == 0 {
		t.Error("something of ada is left")
	}
}

func testAUsersUnitsFromBeforeComeBack(t *testing.T, m *machine) {
	m.sh(`useradd -m bob; cd /home/bob; mkdir -p .config/systemd/user; cd .config/systemd/user
unit() { printf '[Service]\nExecStart=/bin/sleep infinity\n[Install]\n%b\n' "$2" >$1.service; }
unit old WantedBy=default.target; unit new 'WantedBy=basic.target\nAlias=fresh.service\nAlso=helper.service'; unit helper WantedBy=default.target
cp old.service /etc/systemd/user/everybody.service; chown -R bob: /home/bob`)
	const services = `
service "old" {
  user   = "bob"
  ensure = "absent"
}
service "new" {
  user    = "bob"
  enabled = true
}
service "everybody" {
  user   = "bob"
  masked = true
}
`
	m.declare(services)
	says(t, m.golem(1, "plan", site).stderr, `Declare user "bob" { linger = true } before this glyph`)
	m.sh("systemd-run --quiet --wait loginctl enable-linger bob; systemctl start user@$(id -u bob)")
	m.ofUser("bob", "enable --now old")
	found := m.filesAndPackages()
	saysAll(t, m.golem(0, "adopt", "--print-only", "service", "old.service:bob").stdout, `user = "bob"`, `state = "running"`, "enabled = true")
	states := func(when, want string) {
		t.Helper()
		if got := strings.Join(strings.Fields(m.ofUser("bob", "is-enabled old new helper everybody")+" "+m.ofUser("bob", "is-active old")), " "); got != want {
			t.Errorf("%s, the units are %q, want %q", when, got, want)
		}
	}

	m.declare("user \"bob\" { linger = true }\n" + services + failingCheck)
	m.golem(3, applySite...)
	m.sameFiles("after a failed leaf", found)
	states("after a failed leaf", "enabled disabled disabled disabled active")

	m.declare("user \"bob\" { linger = true }\n" + services)
	m.apply()
	states("after the apply", "disabled enabled enabled masked inactive")
	says(t, m.plan(), "No changes.")
	m.destroy()
	m.sameFiles("after destroy", found)
	states("after destroy", "enabled disabled disabled disabled inactive") // nothing starts on the way out

	m.declare("service \"nothing\" {\n user = \"bob\"\n state = \"running\"\n}\n")
	says(t, m.golem(1, "plan", site).stderr, "The systemd of bob has no nothing.service")
}
